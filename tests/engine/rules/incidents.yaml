- rule: A failed input sets no variable, and each resolution raises a new incident until it succeeds.
  model: &inputs |
    start -> dose
    dose: job in:unit=mg 'in:amount==assert(kg, kg > 0)'
  steps:
    - create: p
    - variables: {dose: {}}
    - records:
        INCIDENT CREATED: {errorType: IO_MAPPING_ERROR, elementInstanceKey: $element:dose,
          variableScopeKey: $element:dose, jobKey: -1, processInstanceKey: $element:p,
          processDefinitionKey: $definition:p, bpmnProcessId: p, tenantId: <default>}
    - resolve: dose
    - {set: dose, variables: {kg: 70}}
    - resolve: dose
    - records:
        INCIDENT RESOLVED: [{key: $incident:dose#1}, {key: $incident:dose#2, errorType: IO_MAPPING_ERROR,
          variableScopeKey: $element:dose}]
    - variables: {p: {kg: 70}, dose: {unit: mg, amount: 70}}
    - count: {dose ACTIVATING: 1, JOB CREATED: 1}

- rule: A cancellation resolves the incident of an input.
  model: *inputs
  steps:
    - create: p
    - cancel: p
    - order: [dose TERMINATING, INCIDENT RESOLVED, dose TERMINATED, p TERMINATED]

- rule: A failed output keeps the result of a job, message, script or decision for its resolution.
  model: &outputs |
    start -> weigh
    start -> lab
    start -> rate
    start -> sum
    start -> noted
    start -> done
    weigh: job 'out:a==assert(kg, ok = true)'
    lab: catch message=lab key='="k"' 'out:b==assert(iron, ok = true)'
    rate: businessRuleTask calledDecision.decisionId=risk calledDecision.resultVariable=r 'out:c==assert(r, ok = true)'
    sum: scriptTask script.expression==4 script.resultVariable=s 'out:d==assert(s, ok = true)'
    noted: throw 'out:e==assert(5, ok = true)'
    done: end 'out:f==assert(6, ok = true)'
  steps:
    - deploy: {risks.dmn: 'risk: 3'}
    - create: p
    - {complete: weigh, variables: {kg: 1}}
    - {publish: lab, variables: {iron: 2}}
    - incidents: [weigh IO_MAPPING_ERROR, lab IO_MAPPING_ERROR, rate IO_MAPPING_ERROR, sum IO_MAPPING_ERROR,
        noted IO_MAPPING_ERROR, done IO_MAPPING_ERROR]
    - {set: p, variables: {ok: true}}
    - resolve: weigh
    - resolve: lab
    - resolve: rate
    - resolve: sum
    - resolve: noted
    - resolve: done
    - variables: {p: {ok: true, a: 1, b: 2, c: 3, d: 4, e: 5, f: 6}}
    - count: {p COMPLETED: 1, JOB CREATED: 1, DECISION_EVALUATION EVALUATED: 1}

- rule: A cancellation resolves the incidents of outputs.
  model: *outputs
  steps:
    - deploy: {risks.dmn: 'risk: 3'}
    - create: p
    - complete: weigh
    - cancel: p
    - count: {INCIDENT RESOLVED: 5, p TERMINATED: 1}

- rule: A result that is corrected during the incident of an output is not overwritten by the resolution.
  model: |
    start -> weigh -> sign -> dose
    weigh: job 'out:mass==assert(kg, kg > 0)'
    sign: user 'out:height==assert(cm, cm > 0)'
  steps:
    - create: p
    - {complete: weigh, variables: {kg: -1}}
    - {set: weigh, variables: {kg: 70}}
    - resolve: weigh
    - post: user-tasks/$task:sign/completion
    - {set: p, variables: {cm: 180}}
    - resolve: sign
    - variables: {p: {mass: 70, cm: 180, height: 180}}

- rule: A job type that is not a string, or retries that are not a number, cause an incident at any element with a
    job.
  model: |
    start -> test
    start -> mail
    start -> sum
    start -> rate
    start -> tell
    start -> last
    test: serviceTask job==kind retries==tries
    mail: sendTask job==kind
    sum: scriptTask job=sum retries==tries
    rate: businessRuleTask job==kind
    tell: throw message job==kind
    last: end message job=last retries==tries
    left: boundary on=test message=left key='="k"'
    left -> end
  steps:
    - {create: p, variables: {kind: true}}
    - incidents: [test EXTRACT_VALUE_ERROR, mail EXTRACT_VALUE_ERROR, sum EXTRACT_VALUE_ERROR,
        rate EXTRACT_VALUE_ERROR, tell EXTRACT_VALUE_ERROR, last EXTRACT_VALUE_ERROR]
    - {set: p, variables: {kind: blood, tries: true}}
    - resolve: test
    - jobs: []
    - {set: p, variables: {tries: 2}}
    - resolve: test
    - resolve: tell
    - resolve: last
    - jobs: [blood, blood, last]
    - records: {JOB CREATED test: {retries: 2}}
    - count: {PROCESS_MESSAGE_SUBSCRIPTION CREATED: 1}
    - cancel: p
    - incidents: []

- rule: An assignee, candidates or dates of the wrong type cause an incident at a job-based user task.
  model: &rounds |
    start -> a
    start -> b
    start -> c
    start -> d
    start -> e
    a: userTask assignmentDefinition.assignee==who
    b: userTask assignmentDefinition.candidateGroups==team
    c: userTask assignmentDefinition.candidateUsers==team
    d: userTask taskSchedule.dueDate==when
    e: userTask taskSchedule.followUpDate==when
  steps:
    - {create: p, variables: {who: [ann], team: nurses, when: [5]}}
    - {set: p, variables: {team: [7]}}
    - resolve: b
    - resolve: c
    - incidents: [a EXTRACT_VALUE_ERROR, b EXTRACT_VALUE_ERROR, c EXTRACT_VALUE_ERROR, d EXTRACT_VALUE_ERROR,
        e EXTRACT_VALUE_ERROR]
    - {set: p, variables: {who: ann, team: [nurses], when: '2031-02-01T08:00:00+01:00'}}
    - resolve: a
    - resolve: b
    - resolve: c
    - resolve: d
    - resolve: e
    - count: {JOB CREATED: 5}

- rule: A null assignee and null candidates cause incidents, but null dates do not.
  model: *rounds
  steps:
    - create: p
    - incidents: [a EXTRACT_VALUE_ERROR, b EXTRACT_VALUE_ERROR, c EXTRACT_VALUE_ERROR]

- rule: A message name must be a string, and a correlation key a string or a number.
  model: |
    start -> wait
    wait: catch message==topic key==bed
  steps:
    - {create: p, variables: {bed: 4}}
    - {set: p, variables: {topic: 8}}
    - resolve: wait
    - {set: p, variables: {topic: lab, bed: false}}
    - resolve: wait
    - {set: p, variables: {bed: [4]}}
    - resolve: wait
    - incidents: [wait EXTRACT_VALUE_ERROR]
    - records: {INCIDENT CREATED: {variableScopeKey: $element:wait}}
    - {set: wait, variables: {bed: 4}}
    - resolve: wait
    - records: {MESSAGE_SUBSCRIPTION CREATED: [{messageName: lab, correlationKey: '4'}]}

- rule: An element opens none of its subscriptions while one of them has an incident.
  model: |
    start -> wait
    wait: receiveTask message=lab key='="k"'
    late: boundary on=wait duration=PT1H
    left: boundary on=wait message=left key==bed
    late -> end
    left -> end
    start -> race -> scan
    race -> call
    race: eventBasedGateway
    scan: catch message=scan key='="k"'
    call: catch message=call key==bed
  steps:
    - create: p
    - incidents: [wait EXTRACT_VALUE_ERROR, race EXTRACT_VALUE_ERROR]
    - count: {PROCESS_MESSAGE_SUBSCRIPTION *: 0, TIMER *: 0, wait ACTIVATED: 0}
    - {set: wait, variables: {bed: k}}
    - resolve: wait
    - resolve: race
    - count: {PROCESS_MESSAGE_SUBSCRIPTION CREATED: 4, TIMER CREATED: 1}
    - publish: left
    - publish: call
    - active: []

- rule: An event sub-process whose input fails starts after the resolution, with the variables of its trigger.
  model: |
    start -> treat
    onLab: eventSubProcess 'in:ward==assert(bed, bed > 0)'
      lab: start message=lab key='="k"'
      lab -> read
    onLate: eventSubProcess 'in:ward==assert(bed, bed > 0)'
      late: start duration=PT1H
    onFall: eventSubProcess 'in:ward==assert(bed, bed > 0)'
      fall: start error
  steps:
    - create: p
    - {publish: lab, variables: {iron: 2}}
    - resolve: onLab
    - incidents: [onLab IO_MAPPING_ERROR]
    - records: {INCIDENT CREATED: {variableScopeKey: $element:onLab}}
    - {set: onLab, variables: {bed: 4}}
    - resolve: onLab
    - {activate: read, answer: {jobs: [{variables: {iron: 2, ward: 4}}]}}
    - create: p
    - clock: 1h
    - {set: p, variables: {bed: 4}}
    - resolve: onLate
    - create: p
    - {throw: treat, errorCode: slip}
    - {set: p, variables: {bed: 4}}
    - resolve: onFall
    - count: {late COMPLETED: 1, fall COMPLETED: 1, p COMPLETED: 2}

- rule: A call activity has an incident until its id names a deployed process with a none start event.
  model: |
    start -> refer
    refer: callActivity calls==unit
    left: boundary on=refer message=left key='="k"'
    left -> end
  steps:
    - create: p
    - {set: p, variables: {unit: 5}}
    - resolve: refer
    - incidents: [refer EXTRACT_VALUE_ERROR]
    - {set: p, variables: {unit: xray}}
    - resolve: refer
    - incidents: [refer CALLED_ELEMENT_ERROR]
    - deploy: |
        xray: process
          asked: start message=asked
    - resolve: refer
    - incidents: [refer CALLED_ELEMENT_ERROR]
    - deploy: |
        xray: process
          start -> dress -> scan
    - resolve: refer
    - count: {PROCESS_MESSAGE_SUBSCRIPTION CREATED: 1}
    - complete: dress
    - fail: scan
    - records:
        INCIDENT CREATED: {elementInstancePath: [[$element:p, $element:refer], [$element:xray, $element:scan]],
          processDefinitionPath: [$definition:p, $definition:xray], callingElementPath: [0]}

- rule: A called process that is not in the bound deployment, or lacks the bound tag, causes an incident.
  model: |
    start -> same
    start -> tagged
    same: callActivity calls==unit calledElement.bindingType=deployment
    tagged: callActivity calls=xray calledElement.bindingType=versionTag calledElement.versionTag=safe
  steps:
    - deploy: |
        xray: process
          start -> scan
    - {create: p, variables: {unit: xray}}
    - incidents: [same CALLED_ELEMENT_ERROR, tagged CALLED_ELEMENT_ERROR]

- rule: A business rule task has distinct incidents for its decision id, a missing decision and a failed evaluation.
  model: |
    start -> rate
    rate: businessRuleTask calledDecision.decisionId==table calledDecision.resultVariable=score
  steps:
    - create: p
    - incidents: [rate EXTRACT_VALUE_ERROR]
    - {set: rate, variables: {table: risk}}
    - resolve: rate
    - incidents: [rate CALLED_DECISION_ERROR]
    - deploy: {risks.dmn: 'risk: assert(age, age != null)'}
    - resolve: rate
    - incidents: [rate DECISION_EVALUATION_ERROR]
    - records: {INCIDENT CREATED: {variableScopeKey: $element:rate, jobKey: -1}}
    - {set: rate, variables: {age: 40}}
    - resolve: rate
    - variables: {p: {table: risk, age: 40, score: 40}}
    - active: []

- rule: A multi-instance activity has an incident until its collection is a list and its boundary events are valid.
  model: |
    start -> visit
    visit: job each==beds
    late: boundary on=visit duration==span
    late -> end
  steps:
    - create: p
    - {set: p, variables: {beds: all}}
    - resolve: visit
    - {set: p, variables: {beds: [1, 2]}}
    - resolve: visit
    - incidents: [visit EXTRACT_VALUE_ERROR]
    - jobs: []
    - {set: visit, variables: {span: PT1H}}
    - resolve: visit
    - complete: visit
    - complete: visit
    - count: {p COMPLETED: 1, TIMER CREATED: 1}

- rule: A failed output element or completion condition causes an incident at the iteration, whose result is then
    collected.
  model: |
    start -> visit
    visit: job each==[4,5,6] item=bed 'collect==assert(bed, ok = true)' into=seen until==enough
  steps:
    - create: p
    - complete: visit
    - records: {INCIDENT CREATED: {errorType: EXTRACT_VALUE_ERROR, elementInstanceKey: $element:visit#2}}
    - {set: p, variables: {ok: true}}
    - resolve: visit
    - records:
        INCIDENT CREATED: [{errorType: EXTRACT_VALUE_ERROR}, {errorType: EXTRACT_VALUE_ERROR,
          elementInstanceKey: $element:visit#2, variableScopeKey: $element:visit#2}]
    - {set: p, variables: {enough: true}}
    - resolve: visit
    - variables: {p: {ok: true, enough: true, seen: [4, null, null]}}
    - active: []

- rule: Iterations keep their item and counter across the incident of an input.
  model: |
    start -> ward
    ward: subProcess each==[4,5] item=bed 'in:copy==assert(bed, ok = true)'
      start2 -> end2
  steps:
    - create: p
    - {set: p, variables: {ok: true}}
    - resolve: ward#2
    - resolve: ward#1
    - variables: {ward#2: {bed: 4, copy: 4, loopCounter: 1}, ward#3: {bed: 5, copy: 5, loopCounter: 2}}
    - count: {VARIABLE * bed: 2, p COMPLETED: 1}

- rule: An output collection that was shortened or replaced causes an incident until it is repaired.
  model: |
    start -> ward
    ward: subProcess each==[4] item=bed collect==bed into=seen
      start2: start out:seen==[]
  steps:
    - create: p
    - incidents: [ward EXTRACT_VALUE_ERROR]
    - {set: ward, variables: {seen: none}}
    - resolve: ward
    - incidents: [ward EXTRACT_VALUE_ERROR]
    - {set: ward, variables: {seen: [0]}}
    - resolve: ward
    - variables: {p: {seen: [4]}}

- rule: An ad-hoc sub-process has an incident until its collection names only elements without incoming flows.
  model: &care |
    start -> care
    care: adHocSubProcess adHoc.activeElementsCollection==plan completionCondition==well
      wash -> dry
      feed
  steps:
    - {create: p, variables: {plan: null}}
    - {set: p, variables: {plan: [3]}}
    - resolve: care
    - {set: p, variables: {plan: [wash, walk]}}
    - resolve: care
    - {set: p, variables: {plan: [wash, dry]}}
    - resolve: care
    - incidents: [care EXTRACT_VALUE_ERROR]
    - jobs: []
    - {set: care, variables: {plan: [wash, feed]}}
    - resolve: care
    - jobs: [wash, feed]
    - create: p
    - cancel: p
    - incidents: []

- rule: A completion condition of an ad-hoc sub-process that is not boolean causes an incident.
  model: *care
  steps:
    - {create: p, variables: {plan: [wash, feed], well: maybe}}
    - complete: feed
    - records: {INCIDENT CREATED: [{errorType: EXTRACT_VALUE_ERROR}]}
    - {set: p, variables: {well: true}}
    - resolve: ''
    - active: []

- rule: An empty job type causes an incident.
  model: &typed |
    start -> test
    test: serviceTask job==kind
  steps:
    - {create: p, variables: {kind: ''}}
    - incidents: [test EXTRACT_VALUE_ERROR]

- rule: A very long job type causes an incident.
  model: *typed
  steps:
    - {create: p, variables: {kind: $text:70000}}
    - incidents: [test EXTRACT_VALUE_ERROR]
    - {set: p, variables: {kind: blood}}
    - resolve: test
    - jobs: [blood]

- rule: A rejected resolution has the path of its incident.
  model: *typed
  steps:
    - {create: p, variables: {kind: blood}}
    - fail: test
    - {resolve: test, status: 409}
    - records: {'!INCIDENT RESOLVE': {elementInstancePath: [[$element:p, $element:test]]}}

- rule: A failed output sets none of the other outputs, and a missing source is null.
  model: |
    start -> weigh -> ship
    weigh: job out:boxes==2 'out:kilos==assert(gross, gross > 0)' out:label==sticker
  steps:
    - create: p
    - complete: weigh
    - incidents: [weigh IO_MAPPING_ERROR]
    - variables: {p: {}}
    - {set: p, variables: {gross: 4}}
    - resolve: weigh
    - variables: {p: {gross: 4, boxes: 2, kilos: 4, label: null}}

- rule: An output that a later one replaces is not evaluated, and so causes no incident.
  model: |
    start -> weigh -> ship
    weigh: job 'out:kilos==assert(gross, gross > 0)' out:kilos==3
  steps:
    - create: p
    - complete: weigh
    - variables: {p: {kilos: 3}}

- rule: An input that is nested too deeply causes an incident.
  model: |
    start -> wrap
    wrap: job 'in:parcel==(for layer in 0..1200 return {inside: partial[-1]})[-1]'
  steps:
    - create: p
    - incidents: [wrap IO_MAPPING_ERROR]

- rule: A failed assertion in a correlation key causes an incident in the scope of the waiting element.
  model: |
    start -> wait
    start -> receive
    wait: catch message=paid 'key==assert(bill, bill > 0)'
    receive: receiveTask message=sent 'key==assert(bill, bill > 0)'
  steps:
    - create: p
    - incidents: [wait EXTRACT_VALUE_ERROR, receive EXTRACT_VALUE_ERROR]
    - records: {INCIDENT CREATED receive: {variableScopeKey: $element:receive, jobKey: -1}}

- rule: A user task has an incident until its dates are valid and its priority is a number from 0 to 100.
  model: &sign |
    start -> sign
    sign: user taskSchedule.dueDate==due taskSchedule.followUpDate==again priorityDefinition.priority==rank
  steps:
    - {create: p, variables: {due: soon, rank: 5}}
    - {create: p, variables: {again: soon, rank: 5}}
    - {create: p, variables: {rank: high}}
    - {create: p, variables: {rank: 101}}
    - {create: p, variables: {rank: -1}}
    - records: {INCIDENT CREATED: [&bad {errorType: EXTRACT_VALUE_ERROR}, *bad, *bad, *bad, *bad]}
    - {set: p, variables: {rank: 100}}
    - resolve: sign
    - records: {USER_TASK CREATED: [{priority: 100}]}

- rule: The incident of a later job in a called instance has the path through all callers.
  model: |
    p: process
      start -> order
      order: callActivity calls=depot
    depot: process
      start2 -> fetch
      fetch: callActivity calls=shelf
    shelf: process
      start3 -> find -> lift
  steps:
    - create: p
    - complete: find
    - fail: lift
    - records:
        JOB * find: [{rootProcessInstanceKey: $element:p}, {rootProcessInstanceKey: $element:p}]
        INCIDENT CREATED:
          elementInstancePath: [[$element:p, $element:order], [$element:depot, $element:fetch],
            [$element:shelf, $element:lift]]
          processDefinitionPath: [$definition:p, $definition:depot, $definition:shelf]
          callingElementPath: [{not: null}, {not: null}]

- rule: A fractional priority of a user task causes an incident.
  model: *sign
  steps:
    - {create: p, variables: {rank: 7.5}}
    - incidents: [sign EXTRACT_VALUE_ERROR]

- rule: The version tag of a decision can be an expression, which causes an incident until it is a string.
  model:
    fee.dmn: 'fee @spring: 4'
    model.bpmn: |
      start -> price
      price: businessRuleTask
        <zeebe:calledDecision decisionId="fee" resultVariable="fee" bindingType="versionTag" versionTag="=season"/>
  steps:
    - create: p
    - incidents: [price CALLED_DECISION_ERROR]
    - {set: p, variables: {season: spring}}
    - resolve: price
    - variables: {p: {season: spring, fee: 4}}

- rule: Resolving an incident of a scope's subscriptions does not repeat the outputs of its start event.
  differs: Zeebe repeats them (source only), which changes the variables again.
  model: |
    start: start out:n==n+1
    start -> pack
    stop: eventSubProcess
      withdrawn: start message=withdrawn key==order
  steps:
    - {create: p, variables: {n: 0}}
    - resolve: start
    - {set: p, variables: {order: k}}
    - resolve: start
    - jobs: [pack]
    - variables: {p: {n: 1, order: k}}

- rule: The variables of a start message do not overwrite the correction of such an incident.
  model: |
    placed: start message=placed
    placed -> pack
    stop: eventSubProcess
      withdrawn: start message=withdrawn key==order
  steps:
    - {publish: placed, variables: {order: null, street: old}}
    - {set: p, variables: {order: k, street: new}}
    - resolve: placed
    - jobs: [pack]
    - variables: {p: {order: k, street: new}}

- rule: The incident of a timer has the warnings of its expression.
  model: |
    start -> rest
    rest: catch duration==pause
  steps:
    - create: p
    - records: {INCIDENT CREATED: {errorMessage: ~NO_VARIABLE_FOUND}}
