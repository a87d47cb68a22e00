- rule: A migration gives every element instance its target, outer scopes first, and keeps their keys.
  model: &nested |
    start -> depot
    depot: subProcess
      start2 -> shelf
      shelf: subProcess
        start3 -> pick
  steps:
    - create: p
    - deploy: |
        q: process
          start -> store -> ship
          store: subProcess
            start2 -> aisle
            aisle: subProcess
              start3 -> fetch
    - {migrate: p, map: {depot: store, shelf: aisle, pick: fetch}}
    - records:
        PROCESS_INSTANCE ELEMENT_MIGRATED:
          - {elementId: q, key: $element:p, bpmnProcessId: q, version: 1, processDefinitionPath: [$definition:q]}
          - {elementId: store, key: $element:depot, processDefinitionKey: $definition:q}
          - {elementId: aisle, key: $element:shelf, bpmnProcessId: q}
          - {elementId: fetch, elementInstancePath: [[$element:p, $element:depot, $element:shelf, $element:pick]]}
        PROCESS_INSTANCE_MIGRATION MIGRATED:
          key: $element:p
          processInstanceKey: $element:p
          targetProcessDefinitionKey: $definition:q
          mappingInstructions: [{sourceElementId: depot}, {targetElementId: aisle}, {targetElementId: fetch}]
    - complete: pick
    - active: [q, ship]

- rule: The record of a migration names the root instance.
  model: &pick start -> pick
  steps:
    - create: p
    - deploy: &fetch start -> fetch -> ship
    - &toFetch {migrate: p, map: {pick: fetch}}
    - records: {PROCESS_INSTANCE_MIGRATION MIGRATED: {rootProcessInstanceKey: $element:p, bpmnProcessId: p}}

- rule: A migrated job keeps its type, and can fail, throw and complete in the target.
  model: *pick
  steps:
    - create: p
    - activate: pick
    - deploy: *fetch
    - *toFetch
    - records:
        JOB MIGRATED: {type: pick, elementId: fetch, processDefinitionVersion: 2, processDefinitionKey: $definition:p}
        p MIGRATED: {version: 2}
    - {fail: pick, retries: 2}
    - {activate: pick, answer: {jobs: [{elementId: fetch, processDefinitionVersion: 2}]}}
    - {throw: pick, errorCode: empty}
    - resolve: ""
    - complete: pick
    - active: [p, ship]

- rule: Send, script, rule and user tasks with jobs can be migrated.
  model: |
    start -> and -> mail
    and -> sum
    and -> rate
    and -> sign
    mail: sendTask job=mail
    sum: scriptTask job=sum
    rate: businessRuleTask job=rate
    sign: userTask
  steps:
    - create: p
    - deploy: |
        start -> mail2 -> ship
        sum2 -> ship
        rate2 -> ship
        sign2 -> ship
        mail2: sendTask job=other
        sum2: scriptTask script.expression==1 script.resultVariable=total
        rate2: businessRuleTask calledDecision.decisionId=rates calledDecision.resultVariable=rate
        sign2: userTask
    - {migrate: p, map: {mail: mail2, sum: sum2, rate: rate2, sign: sign2}}
    - complete: mail
    - {complete: sum, variables: {total: 7}}
    - {complete: rate, variables: {rate: 3}}
    - complete: sign
    - jobs: [ship, ship, ship, ship]
    - variables: {p: {total: 7, rate: 3}}

- rule: Migrated variables keep their scopes and values, and only the output mappings of the target apply.
  model: "start -> pick\npick: job in:bin==4 out:old==bin"
  steps:
    - {create: p, variables: {order: {id: 1}}}
    - deploy: "start -> fetch\nfetch: job in:bin==5 out:new==bin"
    - *toFetch
    - records:
        VARIABLE MIGRATED:
          - {name: order, scopeKey: $element:p, processDefinitionKey: $definition:p, key: $variable:order}
          - {name: bin, scopeKey: $element:pick, processInstanceKey: $element:p}
    - complete: pick
    - variables: {p: {order: {id: 1}, new: 4}}

- rule: The record of a migrated variable has the JSON value null.
  model: *pick
  steps:
    - {create: p, variables: {order: 1}}
    - deploy: *fetch
    - *toFetch
    - records: {VARIABLE MIGRATED: {value: "null"}}

- rule: The incident of a job moves to the target element.
  model: *pick
  steps:
    - create: p
    - {fail: pick, retries: 0, errorMessage: jammed}
    - deploy: *fetch
    - *toFetch
    - records:
        INCIDENT MIGRATED fetch:
          {key: $incident:pick, jobKey: $job:pick, errorMessage: jammed, processDefinitionPath: [$definition:p]}
    - {patch: jobs/$job:pick, changeset: {retries: 1}}
    - resolve: pick
    - records: {INCIDENT RESOLVED: {elementId: fetch, processDefinitionKey: $definition:p}}
    - complete: pick
    - active: [p, ship]

- rule: An element that could not be activated is activated by the target's model when its incident is resolved.
  model: |
    start -> and -> pick
    and -> pack
    and -> rate
    and -> sum
    and -> order
    pick: job in:bin==assert(bin,false)
    stop: boundary on=pack message=stop key==missing
    stop -> end
    rate: businessRuleTask calledDecision.decisionId=missing calledDecision.resultVariable=rate
    sum: scriptTask script.expression==assert(1,false) script.resultVariable=total
    order: callActivity calls=missing
  steps:
    - create: p
    - deploy:
        rates.dmn: "rates: 3"
        child.bpmn: "child: process\n  start -> buy"
        next.bpmn: |
          start -> fetch -> pack -> order
          stop: boundary on=pack message=stop key='="k"'
          stop -> end
          rate: businessRuleTask calledDecision.decisionId=rates calledDecision.resultVariable=rate
          sum: scriptTask script.expression==7 script.resultVariable=total
          order: callActivity calls=child
    - {migrate: p, to: p, map: {pick: fetch, pack: pack, rate: rate, sum: sum, order: order}}
    - count: {INCIDENT MIGRATED: 5, MESSAGE_SUBSCRIPTION CREATED: 0}
    - resolve: pick
    - resolve: pack
    - resolve: rate
    - resolve: sum
    - resolve: order
    - jobs: [fetch, pack, buy]
    - count: {MESSAGE_SUBSCRIPTION CREATED: 1}
    - variables: {p: {rate: 3, total: 7}}

- rule: A migration repairs the conditions of exclusive and inclusive gateways.
  model: |
    start -> and -> xor -[= false]-> end
    and -> or -[= false]-> end
    xor -[= false]-> end2
    or -[= false]-> end2
  steps:
    - create: p
    - deploy: "start -> xor2 -[= true]-> ship -> or2 -[= true]-> bill"
    - {migrate: p, map: {xor: xor2, or: or2}}
    - resolve: xor
    - resolve: or
    - jobs: [ship, bill]

- rule: A gateway is migrated with the job and the incident of its listener.
  model: "start -> and -> end\nand: and listener:start=audit"
  steps:
    - create: p
    - {fail: audit, retries: 0}
    - deploy: "start -> fork -> ship\nfork: and listener:start=audit"
    - {migrate: p, map: {and: fork}}
    - {patch: jobs/$job:audit, changeset: {retries: 1}}
    - resolve: and
    - complete: audit
    - jobs: [ship]

- rule: A caller and its called instance are migrated separately, and then complete or terminate together.
  model:
    parent.bpmn: "start -> order\norder: callActivity calls=child"
    child.bpmn: "child: process\n  start -> pick"
  steps:
    - create: p
    - create: p
    - deploy: "start -> buy -> ship\nbuy: callActivity calls=other"
    - {migrate: p#1, map: {order: buy}}
    - {migrate: p#2, map: {order: buy}}
    - deploy: "heir: process\n  start -> fetch"
    - {migrate: child#1, map: {pick: fetch}}
    - {migrate: child#2, map: {pick: fetch}}
    - records: {fetch MIGRATED: {processDefinitionPath: [$definition:p, $definition:heir]}}
    - complete: pick
    - cancel: p#2
    - active: [p, ship]

- rule: A parallel multi-instance activity keeps its open iterations and its collected results.
  model: &parallel "start -> pick\npick: job each==[1,2,3] item=bin collect==bin into=bins"
  steps:
    - create: p
    - complete: pick
    - deploy: "start -> fetch -> ship\nfetch: job each==[1,2,3] item=bin collect==bin*10 into=bins"
    - *toFetch
    - count: {fetch MIGRATED: 3, JOB MIGRATED: 2}
    - complete: pick
    - complete: pick
    - variables: {p: {bins: [1, 20, 30]}}
    - active: [p, ship]

- rule: The later iterations of a sequential activity follow the target.
  model: "start -> wait\nwait: receiveTask message=old key==bin each==bins item=bin sequential"
  steps:
    - {create: p, variables: {bins: [a, b, c]}}
    - {publish: old, correlationKey: a}
    - deploy: "start -> hold -> ship\nhold: receiveTask message=new key==bin each==bins item=bin sequential"
    - {migrate: p, map: {wait: hold}}
    - {publish: old, correlationKey: b}
    - {publish: new, correlationKey: c}
    - active: [p, ship]

- rule: Multi-instance sub-processes and call activities are migrated with their boundary events.
  model:
    child.bpmn: "child: process\n  start -> pick"
    parent.bpmn: |
      start -> depot
      depot: subProcess each==[1,2]
        start2 -> order
        order: callActivity calls=child each==[1]
      late: boundary on=depot duration=PT1H
      late -> end
  steps:
    - create: p
    - deploy: |
        start -> store -> ship
        store: subProcess each==[1,2]
          start2 -> buy
          buy: callActivity calls=child each==[1]
        late: boundary on=store duration=PT2H
        later: boundary on=store duration=PT3H
        late -> end
        later -> end
    - {migrate: p, map: {depot: store, order: buy, late: late}}
    - count: {store MIGRATED: 3, buy MIGRATED: 4, TIMER MIGRATED: 1, TIMER CREATED later: 1}
    - complete: pick
    - complete: pick
    - active: [p, ship]

- rule: A migration does not change whether and how an activity repeats.
  model: *parallel
  steps:
    - create: p
    - deploy: "start -> fetch -> ship\nfetch: job each==[1] sequential"
    - {migrate: p, map: {pick: fetch}, status: 409}
    - {migrate: p, map: {pick: ship}, status: 409}

- rule: The inner instances of an ad-hoc sub-process follow its mapping, and may be mapped too.
  model: &tools |
    start -> tools
    tools: adHocSubProcess adHoc.activeElementsCollection='=["saw"]'
      saw
  steps:
    - create: p
    - create: p
    - deploy: &kit |
        start -> kit -> ship
        kit: adHocSubProcess
          drill
    - {migrate: p#1, map: {tools: kit, saw: drill}}
    - {migrate: p#2, map: {tools#innerInstance: kit#innerInstance, saw: drill}, status: 409}
    - {migrate: p#2, map: {tools: kit, tools#innerInstance: kit#innerInstance, saw: drill}}
    - complete: saw
    - active: [p, ship, p, kit, kit#innerInstance, drill]

- rule: A migrated ad-hoc sub-process lists the elements of the target.
  model: *tools
  steps:
    - create: p
    - deploy: *kit
    - {migrate: p, map: {tools: kit, saw: drill}}
    - records: {VARIABLE UPDATED adHocSubProcessElements: {value: ~drill, scopeKey: $element:tools}}

- rule: A migration is rejected for unknown keys and ids, missing mappings, other types and other scopes.
  model: *pick
  steps:
    - create: p
    - deploy: |
        start -> fetch -> sign -> store
        sign: userTask
        store: subProcess
          start2 -> inner
    - {migrate: $definition:p, map: {pick: fetch}, status: 404}
    - {migrate: p, to: $element:p, map: {pick: fetch}, status: 404}
    - {migrate: p, map: {pick: nothing}, status: 400}
    - {migrate: p, map: {pick: fetch, nothing: sign}, status: 400}
    - migrate: p
      mappingInstructions: [&pair {sourceElementId: pick, targetElementId: fetch}, *pair]
      status: 400
    - {migrate: p, map: {start: start}, status: 409}
    - {migrate: p, map: {pick: sign}, status: 409}
    - {migrate: p, map: {pick: inner}, status: 409}
    - records: {"!PROCESS_INSTANCE_MIGRATION MIGRATE": {key: $element:p, rejectionType: INVALID_STATE}}
    - count: {p MIGRATED: 0}

- rule: A rejected migration names the root instance.
  model: *nested
  steps:
    - create: p
    - {migrate: p, map: {pick: pick, depot: depot}, status: 409}
    - records: {"!PROCESS_INSTANCE_MIGRATION MIGRATE": {rootProcessInstanceKey: $element:p}}

- rule: An active sub-process needs a mapping, and an active throw event cannot be migrated.
  model: *nested
  steps:
    - create: p
    - {migrate: p, map: {pick: pick, depot: depot}, status: 409}
    - deploy: "start -> tell\ntell: throw message job=tell"
    - create: p
    - {migrate: p, map: {tell: tell}, status: 409}

- rule: The correlation key of a start message moves to the target process.
  model:
    p.bpmn: "start -> pick\nstart: start message=ordered"
    q.bpmn: "q: process\n  start -> fetch\n  start: start message=reordered"
  steps:
    - publish: ordered
    - {migrate: p, to: q, map: {pick: fetch}}
    - publish: ordered
    - {publish: reordered, timeToLive: 60000}
    - jobs: [pick, pick]
    - {migrate: p, to: q, map: {pick: fetch}, status: 409}
    - complete: pick
    - jobs: [pick, fetch]

- rule: A renamed output collection raises an incident until the body has a list of that name.
  model: *parallel
  steps:
    - create: p
    - complete: pick
    - deploy: "start -> fetch\nfetch: job each==[1,2,3] item=bin collect==bin into=crates"
    - *toFetch
    - complete: pick
    - incidents: [fetch EXTRACT_VALUE_ERROR]
    - {set: pick#1, variables: {crates: [1, null, null]}, local: true}
    - resolve: fetch
    - complete: pick
    - variables: {p: {crates: [1, 2, 3]}}

- rule: Each iteration subscribes to an event sub-process that the target adds.
  model: "start -> depot\ndepot: subProcess each==bins item=bin\n  start2 -> pick"
  steps:
    - {create: p, variables: {bins: [a, b]}}
    - deploy: |
        start -> depot
        depot: subProcess each==bins item=bin
          start2 -> pick
          recall: eventSubProcess
            recalled: start message=recalled key==bin
    - {migrate: p, map: {depot: depot, pick: pick}}
    - records: {MESSAGE_SUBSCRIPTION CREATED: [{correlationKey: a}, {correlationKey: b}]}

- rule: A migration repairs the output element and the completion condition of an iteration.
  model: "start -> pick\npick: job each==[1,2,3] item=bin collect==assert(bin,false) into=bins sequential"
  steps:
    - create: p
    - complete: pick
    - deploy: "start -> pick\npick: job each==[1,2,3] item=bin collect==bin into=bins sequential until==7"
    - {migrate: p, map: {pick: pick}}
    - resolve: pick
    - incidents: [pick EXTRACT_VALUE_ERROR]
    - deploy: |
        start -> fetch
        fetch: job each==[1,2,3] item=bin collect==bin into=bins sequential until==numberOfCompletedInstances=2
    - *toFetch
    - resolve: pick
    - complete: fetch
    - variables: {p: {bins: [1, 2, null]}}

- rule: Two active elements can be mapped to one, and remain two tokens.
  model: "start -> and -> sand\nand -> prime"
  steps:
    - create: p
    - deploy: start -> prepare -> paint
    - {migrate: p, map: {sand: prepare, prime: prepare}}
    - complete: sand
    - complete: prime
    - jobs: [paint, paint]

- rule: A migration repairs a missing decision, a failed script and a missing form.
  model: |
    start -> and -> price
    and -> mix
    and -> sign
    price: businessRuleTask calledDecision.decisionId=none calledDecision.resultVariable=old
    mix: scriptTask script.expression==assert(1,false) script.resultVariable=old
    sign: user formDefinition.formId=none
  steps:
    - create: p
    - deploy:
        rates.dmn: "rate: 40"
        p.bpmn: |
          start -> and -> quote
          and -> blend
          and -> agree
          quote: businessRuleTask calledDecision.decisionId=rate calledDecision.resultVariable=rate
          blend: scriptTask script.expression==3 script.resultVariable=litres
          agree: user
    - {migrate: p, map: {price: quote, mix: blend, sign: agree}}
    - resolve: price
    - resolve: mix
    - resolve: sign
    - variables: {p: {rate: 40, litres: 3}}
    - count: {DECISION_EVALUATION EVALUATED quote: 1, USER_TASK CREATED agree: 1}

- rule: After its caller is migrated, the records of a called instance have the new path.
  model:
    p.bpmn: "start -> hire\nhire: callActivity calls=crew"
    crew.bpmn: "crew: process\n  start -> sand -> paint"
  steps:
    - create: p
    - deploy: "start -> hire -> clean\nhire: callActivity calls=crew\nclean: callActivity calls=crew"
    - {migrate: p, map: {hire: hire}}
    - complete: sand
    - records:
        paint ACTIVATING: {processDefinitionPath: [$definition:p#2, $definition:crew], callingElementPath: [1]}

- rule: Mapping an inner instance does not map its ad-hoc sub-process, and other elements have none.
  model: &rooms "start -> room\nroom: adHocSubProcess each==[1,2]\n  sand"
  steps:
    - create: p
    - {migrate: p, map: {room#innerInstance: room#innerInstance}, status: 409}
    - {migrate: p, map: {room: room, sand#innerInstance: sand#innerInstance}, status: 400}
    - {migrate: p, map: {room: room, "#innerInstance": "#innerInstance"}, status: 400}

- rule: Each iteration of a migrated ad-hoc sub-process lists the new elements.
  model: *rooms
  steps:
    - create: p
    - deploy: "start -> room\nroom: adHocSubProcess each==[1,2]\n  polish"
    - {migrate: p, map: {room: room}}
    - records:
        VARIABLE UPDATED adHocSubProcessElements:
          - {scopeKey: $element:room#2, value: ~polish, processDefinitionKey: $definition:p}
          - {scopeKey: $element:room#3, value: ~polish}

- rule: The rejection of a migration to an unknown definition names the root instance.
  model: start -> pack
  steps:
    - create: p
    - {migrate: p, to: 99999, map: {pack: pack}, status: 404}
    - records: {"!PROCESS_INSTANCE_MIGRATION MIGRATE": {rootProcessInstanceKey: $element:p}}

- rule: Parallel iterations keep their messages, and only their body subscribes to a new boundary event.
  model: "start -> wait\nwait: receiveTask message=dried key==pot each==pots item=pot"
  steps:
    - {create: p, variables: {pots: [jug, cup]}}
    - deploy: |
        q: process
          start -> rest -> glaze
          rest: receiveTask message=rested key==pot each==pots item=pot
          closed: boundary on=rest message=closed key='="k"'
          closed -> end
    - {migrate: p, map: {wait: rest}}
    - records:
        PROCESS_MESSAGE_SUBSCRIPTION MIGRATED dried rest:
          &pots8 [{correlationKey: jug, bpmnProcessId: q}, {correlationKey: cup, bpmnProcessId: q}]
        MESSAGE_SUBSCRIPTION MIGRATED dried: *pots8
        MESSAGE_SUBSCRIPTION CREATED closed: [{elementInstanceKey: $element:wait#1}]
    - {publish: dried, correlationKey: cup}
    - {publish: dried, correlationKey: jug}
    - active: [q, glaze]

- rule: Sequential sub-processes and call activities continue at their iteration after a migration.
  model:
    kiln.bpmn: "kiln: process\n  start -> fire"
    p.bpmn: |
      start -> shelf
      shelf: subProcess each==[1,2] sequential
        start2 -> load
        load: callActivity calls=kiln each==[1,2] sequential
  steps:
    - create: p
    - complete: fire
    - deploy: |
        start -> rack -> glaze
        rack: subProcess each==[1,2] sequential
          start2 -> fill
          fill: callActivity calls=kiln each==[1,2] sequential
    - {migrate: p, map: {shelf: rack, load: fill}}
    - count: {rack MIGRATED: 2, fill MIGRATED: 2}
    - complete: fire
    - complete: fire
    - complete: fire
    - active: [p, glaze]

- rule: A parallel iteration whose completion condition a migration repairs counts once.
  model: "start -> turn\nturn: job each==[4,5,6] item=size collect==size into=sizes until==7"
  steps:
    - create: p
    - complete: turn
    - deploy: |
        start -> form
        form: job each==[4,5,6] item=size collect==size into=sizes until==numberOfCompletedInstances=3
    - {migrate: p, map: {turn: form}}
    - records: {INCIDENT MIGRATED: [{key: $incident:turn}]}
    - resolve: turn
    - complete: turn
    - complete: turn
    - variables: {p: {sizes: [4, 5, 6]}}

- rule: The rejected migration of an unknown instance names no root.
  model: start -> fire
  steps:
    - {migrate: 2251799813999999, map: {fire: fire}, status: 404}
    - records: {"!PROCESS_INSTANCE_MIGRATION MIGRATE": {rootProcessInstanceKey: -1}}

- rule: The rejected migration of a called instance to an unknown definition names its root.
  model: {p.bpmn: "start -> load\nload: callActivity calls=kiln", kiln.bpmn: "kiln: process\n  start -> fire"}
  steps:
    - create: p
    - {migrate: kiln, to: 99999, map: {fire: fire}, status: 404}
    - records: {"!PROCESS_INSTANCE_MIGRATION MIGRATE": {rootProcessInstanceKey: $element:p}}
