- rule: Each listed element runs in its own inner instance, and the sub-process completes after the last.
  model: &trip |
    start -> trip -> home
    trip: adHocSubProcess adHoc.activeElementsCollection==plan adHoc.outputCollection=album adHoc.outputElement==photo
      hike -> shower
      swim
      shop
    late: boundary on=trip duration=P1D
  steps:
    - &both {create: p, variables: {plan: [hike, swim]}}
    - jobs: [hike, swim]
    - records:
        trip ACTIVATED: {bpmnElementType: AD_HOC_SUB_PROCESS, bpmnEventType: UNSPECIFIED, flowScopeKey: $element:p}
        trip#innerInstance ACTIVATED:
          [&inner {bpmnElementType: AD_HOC_SUB_PROCESS_INNER_INSTANCE, flowScopeKey: $element:trip}, *inner]
        swim ACTIVATING:
          {elementInstancePath: [[$element:p, $element:trip, $element:swim@flowScopeKey, $element:swim]]}
        VARIABLE CREATED album: {value: '[]', scopeKey: $element:trip}
    - variables: {swim@flowScopeKey: {photo: null}}
    - {complete: hike, variables: {photo: peak}}
    - {complete: swim, variables: {photo: lake}}
    - complete: shower
    - records: {VARIABLE UPDATED album: [{value: '["lake"]'}, {value: '["lake","peak"]'}]}
    - variables: {p: {plan: [hike, swim], album: [lake, peak]}}
    - active: [p, home]

- rule: A sub-process without elements waits, and a boundary event ends it.
  model: *trip
  steps:
    - &none {create: p, variables: {plan: []}}
    - active: [p, trip]
    - clock: 1d
    - order: [trip TERMINATED, late ACTIVATED, p COMPLETED]

- rule: A cancellation ends the inner instances first.
  model: *trip
  steps:
    - *both
    - cancel: p
    - order: [trip TERMINATING, trip#innerInstance TERMINATING, hike TERMINATED, trip#innerInstance TERMINATED,
        trip TERMINATED, p TERMINATED]

- rule: A list with anything but the ids of first elements is an incident.
  model: *trip
  steps:
    - {create: p, variables: {plan: [swim, shower]}}
    - {create: p, variables: {plan: [1]}}
    - create: p
    - incidents: [&bad trip EXTRACT_VALUE_ERROR, *bad, *bad]
    - jobs: []

- rule: A request activates elements, unless one of them or the sub-process is unknown.
  model: *trip
  steps:
    - *none
    - {post: &activation element-instances/ad-hoc-activities/$element:trip/activation,
        elements: [&swim {elementId: swim}, {elementId: fly}], status: 404}
    - {post: *activation, elements: [{elementId: swim, variables: {laps: 4}}, &hike {elementId: hike}]}
    - jobs: [swim, hike]
    - variables: {swim@flowScopeKey: {laps: 4, photo: null}, hike@flowScopeKey: {photo: null}}
    - records: {AD_HOC_SUB_PROCESS_INSTRUCTION ACTIVATED: [{activateElements: [*swim, *hike]}]}
    - cancel: p
    - {post: *activation, elements: [*swim], status: 404}

- rule: A request activates an element as often as it names it.
  model: *trip
  steps: [*none, {post: *activation, elements: [*swim, *swim]}, {jobs: [swim, swim]}]

- rule: A false completion condition keeps the sub-process waiting, and a true one cancels the other elements.
  model: |
    start -> trip -> home
    trip: adHocSubProcess adHoc.activeElementsCollection= completionCondition==tired
      hike -> shower
      swim
  steps:
    - create: p
    - {post: *activation, elements: [*swim]}
    - {complete: swim, variables: {tired: false}}
    - {set: trip, variables: {tired: true}}
    - active: [p, trip]
    - {post: *activation, elements: [*swim, *hike]}
    - complete: swim
    - order: [hike TERMINATED, trip#innerInstance TERMINATED, trip COMPLETING]
    - active: [p, home]

- rule: Without cancellation, a true completion condition waits for the other paths.
  model: |
    start -> trip -> home
    trip: adHocSubProcess adHoc.activeElementsCollection==plan completionCondition==true cancelRemainingInstances=false
      hike -> shower
      swim
  steps: [*both, {complete: swim}, {complete: hike}, {complete: shower}, {active: [p, home]}]

- rule: Elements that end together all complete, despite a true completion condition.
  model: |
    start -> trip -> home
    trip: adHocSubProcess adHoc.activeElementsCollection==plan completionCondition==true
      hike: task
      swim: task
  steps: [*both, {count: {trip#innerInstance COMPLETED: 2, home ACTIVATED: 1}}]

- rule: Inputs and start listeners precede the elements, and a completing sub-process refuses requests.
  model: |
    start -> trip
    trip: adHocSubProcess adHoc.activeElementsCollection==plan in:km==1 out:total==km listener:start=s listener:end=e
      hike: throw out:km==km+9
      swim: task each==[1,2]
  steps:
    - create: p
    - {complete: s, variables: {plan: [hike, swim]}}
    - variables: {p: {total: 10}}
    - {post: *activation, elements: [*swim], status: 409}
    - complete: e
    - count: {swim COMPLETED: 3, p COMPLETED: 1}

- rule: Each instance of a multi-instance ad-hoc sub-process has its own elements.
  model: |
    start -> trip
    trip: adHocSubProcess each==plan item=day adHoc.activeElementsCollection==[day]
      hike
      swim
  steps:
    - *both
    - {post: *activation, elements: [*hike]}
    - complete: hike
    - complete: swim
    - count: {trip COMPLETED: 1}
    - complete: hike
    - active: []

- rule: A local variable describes the first elements and their parameters, without event sub-processes.
  model: |
    start -> trip
    trip: adHocSubProcess job=guide
      hike -> shower
      hike: job name=Hike in:a='=[fromAi(toolCall.km, "Length", "number", {minimum: 1}), fromAi(value: toolCall.map)]'
        <documentation>Up the hill</documentation>
        <zeebe:properties><zeebe:property name="grade" value="hard"/></zeebe:properties>
      lost: boundary on=hike error
      wet: eventSubProcess
        rain: start signal=rain nonInterrupting
  steps:
    - create: p
    - variables:
        trip:
          adHocSubProcessElements:
            - {elementId: hike, elementName: Hike, documentation: Up the hill, properties: {grade: hard}, parameters: [
              {name: toolCall.km, description: Length, type: number, schema: {minimum: 1}}, {name: toolCall.map}]}

- rule: An empty property of an element is null in its description.
  model: |
    start -> trip
    trip: adHocSubProcess job=guide
      hike: job
        <zeebe:properties><zeebe:property name="a" value=""/><zeebe:property name="b" value=" "/></zeebe:properties>
  steps:
    - create: p
    - {activate: guide, answer: {jobs: [{variables: {adHocSubProcessElements: [{properties: {a: null, b: ' '}}]}}]}}

- rule: A worker gets a job at the beginning, and a new one after each inner instance.
  model: &guided |
    start -> trip -> home
    trip: adHocSubProcess job=guide
      hike -> shower
      swim
  steps:
    - create: p
    - {complete: guide, result: {type: adHocSubProcess, activateElements: [*swim, {elementId: fly}]}, status: 404}
    - &go {complete: guide,
        result: {type: adHocSubProcess, activateElements: [*hike, {elementId: swim, variables: {laps: 4}}]}}
    - variables: {swim@flowScopeKey: {laps: 4}, hike@flowScopeKey: {}}
    - complete: hike
    - jobs: [shower, swim]
    - complete: shower
    - complete: swim
    - {fail: guide, retries: 0}
    - incidents: [trip AD_HOC_SUB_PROCESS_NO_RETRIES]
    - cancel: p
    - records:
        JOB * guide: [{intent: CREATED, retries: 3, elementInstanceKey: $element:trip}, {intent: COMPLETED},
          {intent: CREATED}, {intent: CANCELED}, {intent: CREATED}, {intent: FAILED}, {intent: CANCELED}]

- rule: After a worker's completion, the sub-process waits for its active elements without another job.
  model: *guided
  steps:
    - create: p
    - *go
    - complete: swim
    - {complete: guide, result: &enough {type: adHocSubProcess, isCompletionConditionFulfilled: true}}
    - complete: hike
    - complete: shower
    - jobs: [home]

- rule: A worker can cancel the active elements, and complete the sub-process.
  model: *guided
  steps:
    - create: p
    - *go
    - complete: swim
    - {complete: guide, result: {<<: *enough, isCancelRemainingInstances: true}}
    - order: [hike TERMINATED, trip COMPLETED]

- rule: A worker can replace the active elements.
  model: *guided
  steps:
    - create: p
    - *go
    - complete: swim
    - {complete: guide, result: {type: adHocSubProcess, isCancelRemainingInstances: true, activateElements: [*swim]}}
    - active: [p, trip, trip#innerInstance, swim]

- rule: The variables with which a worker completes the sub-process reach the instance.
  model: *guided
  steps:
    - {create: p, variables: {cash: 90}}
    - {complete: guide, variables: {cash: 40, tan: true}, result: *enough}
    - variables: {p: {cash: 40, tan: true}}

- rule: A suspended sub-process refuses requests.
  model: *trip
  steps: [*none, {post: process-instances/$element:p/suspension}, {post: *activation, elements: [*swim], status: 409}]

- rule: Paths of different inner instances join, also from a boundary event and beside an event sub-process.
  model: &joined |
    start -> trip -> regret
    trip: adHocSubProcess adHoc.activeElementsCollection==plan
      hike -> xor -> and -> dine
      swim
      cold: boundary on=swim error
      cold -> and
      hiked: boundary on=hike handler=rest
      rest: job isForCompensation
      wet: eventSubProcess
        rain: start signal=rain nonInterrupting
    regret: end compensate
  steps:
    - *both
    - complete: hike
    - signal: rain
    - {throw: swim, errorCode: x}
    - complete: dine
    - complete: rest
    - order: [wet COMPLETED, and ACTIVATED, trip COMPLETED, rest COMPLETED, p COMPLETED]

- rule: A cancellation ends a sub-process with a waiting join.
  model: *joined
  steps: [*both, {complete: hike}, {cancel: p}, {active: []}]

- rule: An element whose work is done contributes its output, even if another fulfils the condition in the same step.
  model: |
    start -> trip
    trip: adHocSubProcess completionCondition==true
      <zeebe:adHoc activeElementsCollection="=plan" outputCollection="album" outputElement="=photo"/>
      hike: throw out:photo==1
      swim: throw out:photo==2
  steps: [*both, {variables: {p: {plan: [hike, swim], album: [1, 2]}}}]

- rule: Each run of an event sub-process contributes an output, and the active elements continue.
  model: &garage |
    start -> repair -> bill
    repair: adHocSubProcess adHoc.activeElementsCollection==todo adHoc.outputCollection=costs adHoc.outputElement==cost
      weld
      paint
      extra: eventSubProcess
        asked: start message=extra key='="k"' nonInterrupting
  steps:
    - &welding {create: p, variables: {todo: [weld]}}
    - {publish: extra, variables: {cost: 5}}
    - {publish: extra, variables: {cost: 7}}
    - {complete: weld, variables: {cost: 90}}
    - variables: {p: {todo: [weld], cost: 7, costs: [5, 7, 90]}}
    - active: [p, bill]

- rule: An event sub-process completes a sub-process that has no active elements and no condition.
  model: *garage
  steps: [{create: p, variables: {todo: []}}, {publish: extra}, {active: [p, bill]}]

- rule: An output collection that is no list is an incident of the inner instance, until it is replaced.
  model: *garage
  steps:
    - *welding
    - {set: repair, variables: {costs: null}}
    - {complete: weld, variables: {cost: 90}}
    - incidents: [repair#innerInstance EXTRACT_VALUE_ERROR]
    - {set: repair, variables: {costs: [1]}}
    - resolve: ''
    - variables: {p: {todo: [weld], costs: [1, 90]}}

- rule: A worker gets a new job after an event sub-process, with its output.
  model: &foreman |
    start -> repair -> bill
    repair: adHocSubProcess job=plan header:bay=2 in:hours==0 adHoc.outputCollection=costs adHoc.outputElement==cost
      weld
      paint: job out:colour==part.colour
      extra: eventSubProcess
        asked: start message=extra key='="k"' nonInterrupting
    hopeless: boundary on=repair error=rust
  steps:
    - create: p
    - {publish: extra, variables: {cost: 5}}
    - {complete: plan#1, status: 404}
    - {activate: plan, answer: {jobs: [{kind: AD_HOC_SUB_PROCESS, customHeaders: {bay: '2'}, variables: {costs: [5]}}]}}

- rule: A worker's error ends the active elements, and discards the outputs.
  model: *foreman
  steps:
    - create: p
    - &three {complete: plan,
        result: {type: adHocSubProcess, activateElements: [&weld {elementId: weld}, *weld, *weld]}}
    - &welded {complete: weld, variables: {cost: 90}}
    - {throw: plan, errorCode: rust}
    - order: [weld TERMINATED, repair TERMINATED, hopeless COMPLETED, p COMPLETED]
    - variables: {p: {}}

- rule: A worker cannot both activate elements and complete the sub-process.
  model: *foreman
  steps:
    - create: p
    - {complete: plan, status: 400,
        result: {type: adHocSubProcess, isCompletionConditionFulfilled: true, activateElements: [*weld]}}
    - jobs: [plan]

- rule: The variables of an activation stay in its inner instance, and new results reach the instance.
  model: *foreman
  steps:
    - create: p
    - {complete: plan, result: {type: adHocSubProcess, activateElements: [
        {elementId: paint, variables: {part: {colour: red}, cost: 3}}, {elementId: weld, variables: {part: door}}]}}
    - complete: paint
    - {complete: weld, variables: {part: hinge, seams: 2}}
    - {complete: plan, result: &done {type: adHocSubProcess, isCompletionConditionFulfilled: true}}
    - variables: {p: {colour: red, seams: 2, costs: [3, null]}}

- rule: A worker can reset the output collection between its rounds.
  model: *foreman
  steps:
    - create: p
    - *three
    - *welded
    - {complete: plan, variables: {costs: [], hours: 2, round: 2}}
    - {complete: weld, variables: {cost: 10}}
    - {activate: plan, answer: {jobs: [{variables: {costs: [10], hours: 2}}]}}
    - variables: {p: {round: 2}}

- rule: A worker's result that equals an input of the sub-process reaches the instance.
  model: *foreman
  steps:
    - create: p
    - {complete: plan, variables: {hours: 0}, result: *done}
    - variables: {p: {hours: 0, costs: []}}

- rule: An element's result that equals an input of the sub-process stays in the sub-process.
  differs: Zeebe 8.10 passes it on to the instance, and 8.11 does not. Skep treats it like any other value.
  model: *foreman
  steps: [{create: p}, *three, {complete: weld, variables: {hours: 0}}, {variables: {p: {}}}]

- rule: A worker's wish to cancel takes effect even without an activation or a completion.
  differs: Zeebe ignores it then (source only). Skep does what the worker asks.
  model: *foreman
  steps:
    - create: p
    - *three
    - *welded
    - {complete: plan, result: {type: adHocSubProcess, isCancelRemainingInstances: true}}
    - jobs: []

- rule: After a worker's completion without cancelling, the sub-process waits for all its elements.
  differs: Zeebe cancels the others when the next one ends (source only). Skep does what the worker asks.
  model: *foreman
  steps:
    - create: p
    - *three
    - *welded
    - {complete: plan, result: *done}
    - *welded
    - jobs: [weld]
    - *welded
    - jobs: [bill]

- rule: Outputs of the sub-process keep back neither its output collection nor its worker's variables.
  model: |
    start -> repair
    repair: adHocSubProcess job=plan adHoc.outputCollection=costs adHoc.outputElement==cost out:total==sum(costs)
      weld
  steps:
    - create: p
    - *three
    - *welded
    - {complete: plan, variables: {note: ok}, result: {<<: *done, isCancelRemainingInstances: true}}
    - variables: {p: {costs: [90], total: 90, note: ok}}

- rule: An input can fill the output collection, and an output can replace it.
  model: |
    start -> repair
    repair: adHocSubProcess in:costs==[5] out:costs==sum(costs)
      <zeebe:adHoc activeElementsCollection="=todo" outputCollection="costs" outputElement="=cost"/>
      weld
  steps: [*welding, *welded, {variables: {p: {todo: [weld], costs: 95}}}]

- rule: The completion condition sees the new output, but not the variables of the inner instance.
  model: |
    start -> repair -> bill
    repair: adHocSubProcess completionCondition='=cost != null or sum(costs) > 100'
      <zeebe:adHoc activeElementsCollection="=todo" outputCollection="costs" outputElement="=cost"/>
      weld
  steps: [{create: p, variables: {todo: [weld, weld, weld]}}, *welded, {jobs: [weld, weld]}, *welded, {jobs: [bill]}]

- rule: The output collection of a multi-instance ad-hoc sub-process is local, and can be the loop's output element.
  differs: Zeebe also writes it to the instance (source only), where the iterations overwrite each other.
  model: |
    start -> repair
    repair: adHocSubProcess each==[1,2] collect==costs into=all
      <zeebe:adHoc activeElementsCollection="=todo" outputCollection="costs" outputElement="=cost"/>
      weld
  steps:
    - *welding
    - *welded
    - {complete: weld, variables: {cost: 10}}
    - variables: {p: {todo: [weld], all: [[90], [10]]}}

- rule: Gateways, events and sub-processes without an incoming flow can be activated.
  model: |
    start -> repair
    repair: adHocSubProcess adHoc.activeElementsCollection==todo
      xor -> weld
      and -> sand
      dry: catch duration=PT1H
      dry -> polish
      body: adHocSubProcess adHoc.activeElementsCollection='=["paint"]'
        paint
  steps:
    - {create: p, variables: {todo: [xor, and, dry, body]}}
    - clock: 1h
    - jobs: [weld, sand, polish, paint]

- rule: Parameters are found anywhere in an input, with named arguments in any order.
  model: |
    start -> repair
    repair: adHocSubProcess job=plan
      weld: job in:a='={b: [2 * number(fromAi(options: {loose: true}, type: "integer", value: order.seams))]}'
      paint: job in:a='="#" + fromAi(tone, "Tone", "array", {"items": {enum: ["a", 2]}})' out:b==fromAi(gloss)
  steps:
    - create: p
    - variables:
        repair:
          adHocSubProcessElements:
            - {elementId: weld, parameters: [{name: order.seams, type: integer, options: {loose: true}}]}
            - {elementId: paint,
              parameters: [{name: tone, description: Tone, type: array, schema: {items: {enum: [a, 2]}}}]}

- rule: A parameter that is no reference, or has an argument of the wrong type, is refused.
  steps:
    - deploy: "start -> a\na: adHocSubProcess\n  b: job in:c==fromAi(d)"
    - {deploy: "start -> a\na: adHocSubProcess\n  b: job in:c==fromAi(7)", status: 400}
    - {deploy: "start -> a\na: adHocSubProcess\n  b: job in:c==fromAi(d,7)", status: 400}
    - {deploy: "start -> a\na: adHocSubProcess\n  b: job in:c==fromAi(value:d,type:7)", status: 400}
    - {deploy: "start -> a\na: adHocSubProcess\n  b: job in:c==fromAi(value:d,schema:7)", status: 400}
    - {deploy: "start -> a\na: adHocSubProcess\n  b: job in:c==fromAi(value:d,options:7)", status: 400}

- rule: An interrupting event sub-process in an ad-hoc sub-process is refused.
  steps:
    - deploy: |
        start -> repair
        repair: adHocSubProcess
          weld
          scrap: eventSubProcess
            wrecked: start signal=wrecked
      status: 400

- rule: A request can replace the active elements, whose outputs are not collected.
  model: &garden |
    start -> garden -> rest
    garden: adHocSubProcess
      <zeebe:adHoc activeElementsCollection='=["dig"]' outputCollection="crops" outputElement="=crop"/>
      dig
      sow
  steps:
    - create: p
    - {post: &tend element-instances/ad-hoc-activities/$element:garden/activation, cancelRemainingInstances: true,
        elements: [{elementId: sow, variables: {crop: kale}}]}
    - jobs: [sow]
    - complete: sow
    - variables: {p: {crops: [kale]}}
    - active: [p, rest]

- rule: An activation is recorded after its inner instances begin, and before their elements do.
  model: *garden
  steps:
    - create: p
    - {post: *tend, elements: [{elementId: sow}]}
    - order: [dig ACTIVATED, garden#innerInstance ACTIVATED, AD_HOC_SUB_PROCESS_INSTRUCTION ACTIVATED, sow ACTIVATING]

- rule: A worker without a result leaves the sub-process waiting, and its variables reach later elements.
  model: &gardener |
    start -> garden -> rest
    garden: adHocSubProcess job=plan
      sow: job in:seed==choice
    frost: boundary on=garden condition='=choice = "none"'
  steps:
    - create: p
    - {complete: plan, variables: {choice: kale}}
    - jobs: []
    - {post: *tend, elements: [{elementId: sow}]}
    - complete: sow
    - {complete: plan, variables: {choice: leek}, result: &sow {type: adHocSubProcess,
        activateElements: [{elementId: sow}]}}
    - records: {VARIABLE CREATED seed: [{value: '"kale"'}, {value: '"leek"'}]}

- rule: A worker's variables can interrupt the sub-process in which it activates elements.
  model: *gardener
  steps:
    - create: p
    - {complete: plan, variables: {choice: none}, result: *sow}
    - order: [garden TERMINATED, frost COMPLETED, p COMPLETED]
    - jobs: []

- rule: The job of a worker has the element type of its ad-hoc sub-process.
  model: *gardener
  steps: [{create: p}, {records: {JOB CREATED plan: {elementType: AD_HOC_SUB_PROCESS}}}]

- rule: A request cannot cancel the elements without naming others.
  model: *garden
  steps: [{create: p}, {post: *tend, elements: [], cancelRemainingInstances: true, status: 400}]

- rule: A completion condition that becomes false again keeps the sub-process waiting.
  model: |
    start -> garden -> rest
    garden: adHocSubProcess completionCondition==tidy cancelRemainingInstances=false
      <zeebe:adHoc activeElementsCollection='=["dig", "sow"]'/>
      dig
      sow
  steps:
    - create: p
    - {complete: dig, variables: {tidy: true}}
    - {complete: sow, variables: {tidy: false}}
    - active: [p, garden]

- rule: The first job of a worker is created before its sub-process is activated.
  model: *gardener
  steps: [{create: p}, {order: [JOB CREATED plan, garden ACTIVATED]}]

- rule: A new job of a worker replaces a failed one with its incident.
  model: *gardener
  steps:
    - create: p
    - {fail: plan, retries: 0}
    - {post: *tend, elements: [{elementId: sow}]}
    - complete: sow
    - incidents: []
    - jobs: [plan]

- rule: Joins of different inner instances can follow each other, and outlast a condition that cancels nothing.
  model: |
    start -> cook
    cook: adHocSubProcess adHoc.activeElementsCollection==menu completionCondition==true cancelRemainingInstances=false
      peel -> and1 -> and2 -> serve
      boil -> and1
      fry -> and2
  steps:
    - {create: p, variables: {menu: [peel, boil, fry]}}
    - complete: peel
    - complete: fry
    - complete: boil
    - complete: serve
    - active: []

- rule: A token at a join of different inner instances is migrated.
  model: &cook-join |
    start -> cook
    cook: adHocSubProcess adHoc.activeElementsCollection==menu
      peel -> and -> serve
      boil -> and
  steps:
    - {create: p, variables: {menu: [peel, boil]}}
    - complete: peel
    - deploy: {next.bpmn: *cook-join}
    - {migrate: p, map: {cook: cook, boil: boil, and: and, peel-and: peel-and}}
    - complete: boil
    - complete: serve
    - active: []

- rule: An inclusive join of different inner instances continues after its incident.
  model: |
    start -> cook
    cook: adHocSubProcess adHoc.activeElementsCollection==menu
      peel -> or -[= guests > 1]-> serve
      boil -> or
  steps:
    - &cook-both {create: p, variables: {menu: [peel, boil]}}
    - complete: peel
    - complete: boil
    - count: {INCIDENT CREATED or: 1}
    - {set: p, variables: {guests: 2}}
    - resolve: or
    - complete: serve
    - active: []

- rule: Each iteration of an ad-hoc sub-process has its own join, which runs its listener.
  model: |
    start -> cook
    cook: adHocSubProcess adHoc.activeElementsCollection==menu each==[1,2]
      peel -> and -> serve
      boil -> and
      peel: task
      and: and listener:start=taste
  steps:
    - *cook-both
    - complete: boil
    - complete: taste
    - jobs: [boil, serve]
    - complete: boil
    - complete: taste
    - complete: serve
    - complete: serve
    - active: []

- rule: Elements that a worker activates join, and the worker is asked again afterwards.
  model: |
    start -> cook
    cook: adHocSubProcess job=cook
      peel -> and -> serve
      boil -> and
  steps:
    - create: p
    - {complete: cook, result: {type: adHocSubProcess, activateElements: [{elementId: peel}, {elementId: boil}]}}
    - complete: peel
    - complete: boil
    - complete: serve
    - {complete: cook, result: {type: adHocSubProcess, isCompletionConditionFulfilled: true}}
    - active: []

- rule: A modification activates a join of different inner instances without waiting.
  model: *cook-join
  steps:
    - {create: p, variables: {menu: [boil]}}
    - {modify: p, activateInstructions: [{elementId: and}]}
    - complete: serve
    - complete: boil
    - {modify: p, terminateInstructions: [{elementInstanceKey: $element:cook}]}
    - count: {cook TERMINATED: 1, serve COMPLETED: 1}

- rule: A boundary event ends an ad-hoc sub-process with a waiting join.
  model: |
    start -> cook
    cook: adHocSubProcess adHoc.activeElementsCollection==menu
      peel -> and -> serve
      boil -> and
    fire: boundary on=cook signal=fire
  steps: [*cook-both, {complete: peel}, {signal: fire}, {count: {and ACTIVATED: 0, p COMPLETED: 1}}]

- rule: Each flow that leaves a join of different inner instances has its own inner instance.
  model: |
    start -> cook
    cook: adHocSubProcess adHoc.activeElementsCollection==menu
      peel -> and -> serve
      boil -> and -> wash
  steps:
    - {create: p, variables: {menu: [peel, boil]}}
    - complete: peel
    - complete: boil
    - records: {serve ACTIVATED: {flowScopeKey: {not: $element:wash@flowScopeKey}}}
