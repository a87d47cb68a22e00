- rule: A created instance has its variables, and begins only at the none start event.
  model: |
    start -> water -> end
    water: task
    dawn: start cycle=R/P1D
    dry: start message=dry
    sun: start signal=sun
  steps:
    - {create: p, variables: {bed: 1, litres: 2}}
    - variables: {p: {bed: 1, litres: 2}}
    - order: [p ACTIVATED, start ACTIVATING, start COMPLETED, start-water TAKEN, water COMPLETED, p COMPLETED]
    - count: {PROCESS_INSTANCE ELEMENT_ACTIVATED: 4}
    - records:
        p ACTIVATING: {flowScopeKey: -1, bpmnElementType: PROCESS, tenantId: <default>, parentElementInstanceKey: -1}
        start-water TAKEN: {flowScopeKey: $element:p, bpmnElementType: SEQUENCE_FLOW}
        PROCESS_INSTANCE_CREATION CREATED: {rootProcessInstanceKey: $element:p, version: 1}

- rule: An unknown process or version is not found, and one without a none start event needs instructions.
  model: "dry -> water\ndry: start message=dry"
  steps:
    - {create: q, awaitCompletion: true, status: 404}
    - {create: p, processDefinitionVersion: 2, status: 404}
    - {create: p, status: 409}
    - {create: p, startInstructions: [{elementId: water}]}
    - active: [p, water]

- rule: The result has all variables, or those of the requested ones that exist.
  model: start
  steps:
    - {create: p, awaitCompletion: true, answer: {variables: {}, processDefinitionId: p}}
    - {create: p, awaitCompletion: true, variables: &beds {a: 1, b: 2}, answer: {variables: *beds}}
    - create: p
      awaitCompletion: true
      variables: *beds
      fetchVariables: [a, c]
      answer: {variables: {exactly: {a: 1}}}

- rule: An instance has up to ten valid tags.
  model: start -> water
  steps:
    - {create: p, tags: ["bed:1"], answer: {tags: ["bed:1"]}}
    - records: {p ACTIVATING: {tags: ["bed:1"]}}
    - {create: p, tags: [a, b, c, d, e, f, g, h, i, j, k], status: 400}
    - {create: p, tags: [two words], status: 400}

- rule: Start instructions share their scopes, which subscribe once and skip start events, inputs and listeners.
  model: &garden |
    p: process listener:start=unlock
      start -> garden
      garden: subProcess in:soil==1
        start2 -> bed
        bed: subProcess
          start3 -> and -> dig -> and2
          and -> sow -> and2
      rain: boundary on=garden message=rain key==town nonInterrupting
      rain -> end
      hourly: eventSubProcess
        hour: start cycle=R/PT1H nonInterrupting
  steps:
    - {create: p, variables: {town: k}, startInstructions: [{elementId: dig}, {elementId: sow}]}
    - order: [p ACTIVATED, garden ACTIVATING, garden ACTIVATED, bed ACTIVATED, dig ACTIVATED, sow ACTIVATED]
    - count: {PROCESS_INSTANCE ELEMENT_ACTIVATED: 5, TIMER CREATED: 1, MESSAGE_SUBSCRIPTION CREATED: 1}
    - variables: {p: {town: k}, garden: {}}
    - publish: rain
    - clock: 1h
    - complete: dig
    - complete: sow
    - order: [rain COMPLETED, hourly COMPLETED, and2 COMPLETED, p COMPLETED]

- rule: A sub-process and an element inside it start in separate scopes, in either order.
  model: *garden
  steps:
    - {create: p, variables: {town: k}, startInstructions: [{elementId: dig}, {elementId: bed}]}
    - {create: p, variables: {town: k}, startInstructions: [{elementId: bed}, {elementId: dig}]}
    - count: {garden ACTIVATED: 2, bed ACTIVATED: 4, dig ACTIVATED: 4, sow ACTIVATED: 2}

- rule: An instance can start at a fork or at a join.
  model: *garden
  steps:
    - {create: p, variables: {town: k}, startInstructions: [{elementId: and2}]}
    - active: []
    - {create: p, variables: {town: k}, startInstructions: [{elementId: and}]}
    - jobs: [dig, sow]

- rule: No instance is created if a scope of a start instruction cannot subscribe.
  model: *garden
  steps:
    - {create: p, startInstructions: [{elementId: dig}], status: 400}
    - count: {p ACTIVATING: 0}

- rule: An instance can start at tasks, calls, gateways, and intermediate and end events.
  model: &kinds |
    p: process
      start -> end
      xor -> throw
      race -> sun
      race -> dusk
      race: eventBasedGateway
      sun: catch signal=sun
      dusk: catch duration=PT1H
      rain: catch message=rain key='="k"'
      seeds: receiveTask message=seeds key='="k"'
      plan: userTask
      rest: manualTask
      order: sendTask job=order
      sum: scriptTask job=sum
      rate: businessRuleTask job=rate
      hire: callActivity calls=helper
      beds: subProcess each==[1]
        start2 -> dig
      frost: boundary on=plan signal=frost
      frost -> end
    helper: process
      start3 -> weed
  steps:
    - create: p
      startInstructions:
        [elementId: end, elementId: xor, elementId: throw, elementId: race, elementId: rain, elementId: seeds,
         elementId: plan, elementId: rest, elementId: order, elementId: sum, elementId: rate, elementId: hire,
         elementId: beds]
    - active: [p, race, rain, seeds, plan, order, sum, rate, hire, helper, weed, beds, beds, dig]
    - count: {throw COMPLETED: 2, end COMPLETED: 1, rest COMPLETED: 1}

- rule: An instance can start at an event sub-process.
  model: "start -> end\nnight: eventSubProcess\n  dusk: start duration=PT1H\n  dusk -> cover"
  steps:
    - {create: p, startInstructions: [{elementId: night}]}
    - active: [p, night, cover]
    - complete: cover
    - count: {p COMPLETED: 1}

- rule: An instance does not start at flows, at start, boundary or gateway events, or inside an iteration.
  model: *kinds
  steps:
    - {create: p, startInstructions: [{elementId: plan}, {elementId: nothing}], status: 400}
    - {create: p, startInstructions: [{elementId: start}], status: 400}
    - {create: p, startInstructions: [{elementId: start-end}], status: 400}
    - {create: p, startInstructions: [{elementId: frost}], status: 400}
    - {create: p, startInstructions: [{elementId: dusk}], status: 400}
    - {create: p, startInstructions: [{elementId: dig}], status: 400}

- rule: A runtime instruction terminates the instance when its element completes.
  model: &watered |
    start -> water -> weed
    rain: boundary on=water signal=rain
    wind: boundary on=water signal=wind nonInterrupting
    rain -> weed
    wind -> end
  steps:
    - {create: p, runtimeInstructions: [{type: TERMINATE_PROCESS_INSTANCE, afterElementId: nothing}], status: 400}
    - &limited {create: p, runtimeInstructions: [{type: TERMINATE_PROCESS_INSTANCE, afterElementId: water}]}
    - signal: wind
    - active: [p, water]
    - complete: water
    - order: [water COMPLETED, p TERMINATING, p TERMINATED]
    - count: {weed ACTIVATING: 0}

- rule: A runtime instruction terminates the instance when its element is interrupted.
  model: *watered
  steps:
    - *limited
    - signal: rain
    - order: [water TERMINATED, p TERMINATING, p TERMINATED]

- rule: An instance completes only after its last branch, whatever that waits for.
  model: |
    start -> and -> end
    and -> rain -> dusk -> race -> sun -> bed -> water
    race -> dawn
    rain: catch message=rain key='="k"'
    dusk: catch duration=PT1H
    race: eventBasedGateway
    sun: catch signal=sun
    dawn: catch duration=P1D
    bed: subProcess
      start2 -> dig
    late: boundary on=water cycle=R1/PT1H nonInterrupting
    late -> weed
    later: boundary on=weed duration=PT1H
    later -> end2
  steps:
    - create: p
    - publish: rain
    - clock: 1h
    - signal: sun
    - complete: dig
    - clock: 1h
    - complete: water
    - clock: 1h
    - order: [end2 COMPLETED, p COMPLETING]

- rule: A branch with an incident keeps its instance active.
  model: |
    start -> and -> end
    and -> rain -> water -> xor -[= litres > 1]-> end2
    xor -[= litres < 1]-> end
    rain: catch message=rain key==town
    water: job out:can==assert(can,can!=null)
  steps:
    - create: p
    - {set: rain, variables: {town: k}}
    - resolve: rain
    - publish: rain
    - complete: water
    - {set: water, variables: {can: 1}}
    - resolve: water
    - {set: xor, variables: {litres: 2}}
    - resolve: xor
    - order: [end2 COMPLETED, p COMPLETING]

- rule: A version tag selects the last version that has it, also for a request that awaits the result.
  model: "p: process versionTag.value=wool\n  start1"
  steps:
    - deploy: "p: process versionTag.value=wool\n  start2"
    - deploy: "p: process versionTag.value=silk\n  start3"
    - {create: p, processDefinitionVersionTag: wool, answer: {processDefinitionVersion: 2}}
    - {create: p, processDefinitionVersionTag: wool, awaitCompletion: true, answer: {processDefinitionVersion: 2}}
    - count: {start2 COMPLETED: 2}

- rule: The version tag of a creation must exist, and excludes a version number and a definition key.
  model: "p: process versionTag.value=wool\n  start"
  steps:
    - {create: p, processDefinitionVersionTag: silk, status: 404}
    - {create: p, processDefinitionVersionTag: wool, processDefinitionVersion: 1, status: 400}
    - {create: p, processDefinitionVersionTag: wool, processDefinitionKey: $definition:p, status: 400}
    - {post: process-instances, processDefinitionVersionTag: wool, processDefinitionKey: $definition:p, status: 400}
    - count: {p ACTIVATED: 0}
