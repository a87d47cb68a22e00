- rule: A conditional catch event passes if its condition is true, and otherwise waits for a change that it can see.
  model: &tank |
    start -> full -> drain
    start -> stir
    full: catch 'condition==level + rain > 9'
  steps:
    - {create: p, variables: {level: 9, rain: 1}}
    - order: [CONDITIONAL_SUBSCRIPTION CREATED, '>CONDITIONAL_SUBSCRIPTION TRIGGER',
        CONDITIONAL_SUBSCRIPTION TRIGGERED, full COMPLETED]
    - {create: p, variables: {level: 9}}
    - {set: stir, local: true, variables: {rain: 5}}
    - {set: p, variables: {rain: 0}}
    - count: {full COMPLETED: 1, INCIDENT *: 0}
    - {set: full, local: true, variables: {rain: 5}}
    - count: {full COMPLETED: 2}

- rule: A conditional subscription names its scope, condition and variables, and is deleted with its element.
  model: *tank
  steps:
    - create: p
    - cancel: p
    - records:
        CONDITIONAL_SUBSCRIPTION CREATED: {scopeKey: $element:full, elementInstanceKey: $element:full,
          processInstanceKey: $element:p, processDefinitionKey: $definition:p, bpmnProcessId: p, catchEventId: full,
          condition: =level + rain > 9, variableNames: [level, rain], variableEvents: [], interrupting: true}
    - count: {CONDITIONAL_SUBSCRIPTION DELETED: 1}

- rule: A non-interrupting condition triggers once for each request that changes its variables, subject to its filter.
  model: &filters |
    start -> pump
    any: boundary on=pump 'condition==level + rain > 1' 'variableEvents=create, update' nonInterrupting
    new: boundary on=pump condition==level>2 variableEvents=create nonInterrupting
    changed: boundary on=pump condition==level>3 variableEvents=update nonInterrupting
    any -> end
    new -> end
    changed -> end
  steps:
    - create: p
    - {set: pump, variables: {level: 5, rain: 1}}
    - count: {any COMPLETED: 1, new COMPLETED: 1, changed COMPLETED: 0}
    - {set: p, variables: {level: 6}}
    - {set: p, variables: {level: 6, wind: 1}}
    - {set: p, variables: {level: 0}}
    - complete: pump
    - count: {any COMPLETED: 2, new COMPLETED: 1, changed COMPLETED: 1, p COMPLETED: 1}

- rule: The filter of a condition does not apply when it begins to wait.
  model: *filters
  steps:
    - {create: p, variables: {level: 5, rain: 1}}
    - count: {any COMPLETED: 1, new COMPLETED: 1, changed COMPLETED: 1}
    - records: {CONDITIONAL_SUBSCRIPTION CREATED any: {variableEvents: [create, update], interrupting: false}}

- rule: A conditional boundary event sees the inputs of its task, but not its result.
  model: &pump |
    start -> pump -> rest
    pump: job in:bar==preset
    high: boundary on=pump 'condition==bar > 5 or level > 5'
    high -> vent
  steps:
    - {create: p, variables: {preset: 6}}
    - jobs: [vent]
    - create: p
    - {complete: pump, variables: {level: 6}}
    - {set: p, variables: {level: 7}}
    - jobs: [vent, rest]

- rule: The result of a task leaves a rejected trigger of its conditional boundary event.
  model: *pump
  steps:
    - create: p
    - {complete: pump, variables: {level: 6}}
    - records: {'!CONDITIONAL_SUBSCRIPTION TRIGGER': {rejectionType: NOT_FOUND}}

- rule: The variables of a job's failure can trigger its conditional boundary event.
  model: *pump
  steps:
    - create: p
    - {fail: pump, retries: 0, variables: {level: 6}}
    - jobs: [vent]
    - incidents: []

- rule: Conditions are evaluated from the outer scope inward, and an interrupting one stops that.
  model: &levels |
    start -> plant
    plant: subProcess
      start2 -> pump
      inner: boundary on=pump condition==level>1 nonInterrupting
      inner -> end2
      onWarm: eventSubProcess
        warm: start condition==level>2 nonInterrupting
    middle: boundary on=plant condition==level=7
    middle -> vent
    onFlood: eventSubProcess
      flood: start condition==level>8
  steps:
    - create: p
    - {set: p, variables: {level: 3}}
    - order: [CONDITIONAL_SUBSCRIPTION TRIGGERED warm, CONDITIONAL_SUBSCRIPTION TRIGGERED inner]
    - {set: p, variables: {level: 9}}
    - count: {CONDITIONAL_SUBSCRIPTION TRIGGERED: 3}
    - order: [pump TERMINATED, plant TERMINATED, flood COMPLETED, p COMPLETED]
    - create: p
    - {set: plant, variables: {level: 7}}
    - jobs: [vent]
    - count: {inner COMPLETED: 1}

- rule: A local variable triggers no condition of an enclosing scope.
  model: *levels
  steps:
    - create: p
    - {set: pump, local: true, variables: {level: 9}}
    - records: {CONDITIONAL_SUBSCRIPTION TRIGGERED: [{catchEventId: inner}]}

- rule: A local change triggers the conditions of one iteration, and a change in the process those of all.
  model: |
    start -> basins
    basins: subProcess each==[1,2,3]
      start2 -> pump
      high: boundary on=pump condition==level>5
      high -> vent
      onFrost: eventSubProcess
        frost: start condition==cold
        frost -> heat
  steps:
    - create: p
    - {set: pump#1, local: true, variables: {level: 6}}
    - jobs: [vent, pump, pump]
    - {set: p, variables: {level: 6}}
    - jobs: [vent, vent, vent]
    - {set: basins#2, local: true, variables: {cold: true}}
    - jobs: [heat, vent, vent]
    - {set: p, variables: {cold: true}}
    - jobs: [heat, heat, heat]

- rule: The result of each iteration, also of the last, triggers the conditions at a multi-instance activity.
  model: |
    start -> basins -> rest
    basins: subProcess each==[1,2]
      start2 -> pump -> end2
    some: boundary on=basins condition==level<5 nonInterrupting
    high: boundary on=basins condition==level>5
    some -> end
    high -> vent
  steps:
    - create: p
    - {complete: pump, variables: {level: 1}}
    - {complete: pump, variables: {level: 2}}
    - count: {some COMPLETED: 2}
    - create: p
    - {complete: pump, variables: {level: 6}}
    - jobs: [rest, vent]

- rule: The result of the last task triggers an interrupting conditional event sub-process before the end event runs.
  model: |
    start -> pump -> end
    onFlood: eventSubProcess
      flood: start condition==level>8
  steps:
    - create: p
    - {complete: pump, variables: {level: 9}}
    - order: [pump COMPLETED, flood COMPLETED, p COMPLETED]
    - count: {end COMPLETED: 0}

- rule: A conditional event sub-process runs even in a process that does not wait.
  model: |
    start -> end
    onFlood: eventSubProcess
      flood: start condition==level>8
  steps:
    - {create: p, variables: {level: 9}}
    - order: [flood COMPLETED, p COMPLETED]
    - records: {CONDITIONAL_SUBSCRIPTION TRIGGERED: [{scopeKey: $element:p, elementInstanceKey: $element:p}]}

- rule: The variables of a called instance trigger a condition of the caller only when they are returned.
  model: |
    p: process
      start -> ask -> end
      ask: callActivity calls=gauge
      onFlood: eventSubProcess
        flood: start condition==level>8 nonInterrupting
    gauge: process
      start2 -> read -> file
  steps:
    - create: p
    - {complete: read, variables: {level: 9}}
    - count: {flood COMPLETED: 0}
    - complete: file
    - count: {flood COMPLETED: 1, p COMPLETED: 1}

- rule: The variables of a message trigger the boundary of its sub-process, which prevails over a later inner
    condition.
  model: |
    start -> plant
    plant: subProcess
      start2 -> wait -> pump
      wait: catch message=gauge key='="k"'
      inner: boundary on=pump condition==level>5
      inner -> slow
    outer: boundary on=plant condition==level>5
    outer -> vent
  steps:
    - create: p
    - {publish: gauge, variables: {level: 6}}
    - active: [p, vent]
    - count: {slow ACTIVATED: 0}

- rule: Of two interrupting conditions that are true together, only one triggers.
  model: |
    start -> pump
    high: boundary on=pump condition==level>5
    full: boundary on=pump condition==level>8
    high -> vent
    full -> vent
  steps:
    - {create: p, variables: {level: 9}}
    - create: p
    - {set: p, variables: {level: 9}}
    - jobs: [vent, vent]

- rule: An evaluation starts an instance with its variables for each true start condition, optionally of one
    definition.
  model: &starts |
    p: process
      wet: start condition==river.level>5
      cold: start condition==degrees<0
    dam: process
      full: start condition==river.level>8
  steps:
    - records:
        CONDITIONAL_SUBSCRIPTION CREATED wet: {scopeKey: -1, elementInstanceKey: -1, processInstanceKey: -1,
          processDefinitionKey: $definition:p, variableNames: [river]}
    - {post: conditionals/evaluation, variables: {wind: 9}, answer: {processInstances: []}}
    - {post: conditionals/evaluation, variables: {river: {level: 9}, degrees: -1}}
    - count: {wet COMPLETED: 1, cold COMPLETED: 1, full COMPLETED: 1}
    - variables: {dam: {river: {level: 9}, degrees: -1}}
    - {post: conditionals/evaluation, processDefinitionKey: $definition:dam, variables: {river: {level: 9}}}
    - count: {wet COMPLETED: 1, full COMPLETED: 2}
    - records:
        CONDITIONAL_EVALUATION EVALUATED: [{processDefinitionKey: -1, variables: {wind: 9}},
          {processDefinitionKey: -1}, {processDefinitionKey: $definition:dam}]
    - {post: conditionals/evaluation, processDefinitionKey: $element:dam, variables: {wind: 9}, status: 404}

- rule: A new version replaces the start conditions of the previous one.
  model: *starts
  steps:
    - deploy: *starts
    - deploy: |
        icy: start condition==degrees<0
    - count: {CONDITIONAL_SUBSCRIPTION CREATED: 4, CONDITIONAL_SUBSCRIPTION DELETED: 2}
    - {post: conditionals/evaluation, variables: {degrees: -1}}
    - count: {cold COMPLETED: 0, icy COMPLETED: 1}

- rule: Of two interrupting boundary conditions that are true from the beginning, the first in the document wins.
  differs: In Zeebe the last wins. Skep keeps to document order, as Camunda's manual says.
  model: &both |
    start -> pump
    high: boundary on=pump condition==level>5
    full: boundary on=pump condition==level>8
    high -> slow
    full -> vent
  steps:
    - {create: p, variables: {level: 9}}
    - jobs: [slow]

- rule: The losing one of two interrupting boundary conditions leaves a rejected trigger.
  model: *both
  steps:
    - {create: p, variables: {level: 9}}
    - records: {'!CONDITIONAL_SUBSCRIPTION TRIGGER': [{rejectionType: INVALID_STATE, scopeKey: $element:pump}]}

- rule: Non-interrupting boundary conditions trigger in document order.
  differs: Zeebe reverses the order. Skep keeps to document order, as Camunda's manual says.
  model: |
    start -> pump
    high: boundary on=pump condition==level>5 nonInterrupting
    full: boundary on=pump condition==level>8 nonInterrupting
    high -> end1
    full -> end2
  steps:
    - {create: p, variables: {level: 9}}
    - order: [pump ACTIVATED, high COMPLETED, full COMPLETED, end1 COMPLETED, end2 COMPLETED]

- rule: Conditional event sub-processes trigger in document order, and begin after the first task is activated.
  model: &watch |
    start -> pump
    onHigh: eventSubProcess
      high: start condition==level>5 nonInterrupting
      high -> end1
    onFull: eventSubProcess
      full: start condition==level>8 nonInterrupting
      full -> end2
  steps:
    - {create: p, variables: {level: 9}}
    - order: [pump ACTIVATED, high COMPLETED, full COMPLETED, end1 COMPLETED, end2 COMPLETED]
    - {set: p, variables: {level: 10}}
    - complete: pump
    - count: {high COMPLETED: 2, full COMPLETED: 2, CONDITIONAL_SUBSCRIPTION DELETED: 2}

- rule: Each condition is evaluated before the next one is subscribed.
  model: *watch
  steps:
    - {create: p, variables: {level: 9}}
    - order: [CONDITIONAL_SUBSCRIPTION CREATED high, '>CONDITIONAL_SUBSCRIPTION TRIGGER high',
        CONDITIONAL_SUBSCRIPTION CREATED full, '>CONDITIONAL_SUBSCRIPTION TRIGGER full',
        CONDITIONAL_SUBSCRIPTION TRIGGERED high, CONDITIONAL_SUBSCRIPTION TRIGGERED full]

- rule: A condition that fails or is not boolean neither triggers nor causes an incident.
  model: |
    start -> pump
    odd: boundary on=pump condition==colour
    odd -> end
    onFault: eventSubProcess
      fault: start 'condition==assert(true, level > 0)'
    onRatio: eventSubProcess
      ratio: start 'condition==1 / level > 0'
  steps:
    - {create: p, variables: {colour: 'true'}}
    - {set: p, variables: {colour: 1, level: 0}}
    - complete: pump
    - count: {'>CONDITIONAL_SUBSCRIPTION TRIGGER': 0, INCIDENT *: 0, CONDITIONAL_SUBSCRIPTION DELETED: 3}

- rule: A change triggers the catch events of outer scopes first.
  model: &basins |
    start -> basins
    start -> check -> outer
    outer: catch condition==level>5
    basins: subProcess each==[1,2]
      start2 -> inner
      inner: catch condition==level>5
  steps:
    - create: p
    - complete: check
    - {set: p, variables: {level: 6}}
    - records:
        CONDITIONAL_SUBSCRIPTION TRIGGERED: [{catchEventId: outer}, {catchEventId: inner}, {catchEventId: inner}]

- rule: A local change in a sub-process triggers only its own catch event.
  model: *basins
  steps:
    - create: p
    - complete: check
    - {set: basins#2, local: true, variables: {level: 6}}
    - records: {CONDITIONAL_SUBSCRIPTION TRIGGERED: [{scopeKey: $element:inner#1}]}

- rule: A conditional catch event in a loop passes in each round while its condition holds.
  model: |
    start -> wet -> xor -[default]-> wet
    xor -[= buckets = 4]-> end
    wet: catch condition==level>5 out:buckets==buckets+1
  steps:
    - {create: p, variables: {buckets: 0}}
    - {set: p, variables: {level: 6}}
    - count: {CONDITIONAL_SUBSCRIPTION TRIGGERED: 4, p COMPLETED: 1}

- rule: Of nested interrupting event sub-processes, the inner one triggers only if the outer condition is false.
  model: |
    start -> plant
    plant: subProcess
      start2 -> pump
      onHigh: eventSubProcess
        high: start condition==level>5
    onFull: eventSubProcess
      full: start condition==level>8
  steps:
    - create: p
    - {set: plant, variables: {level: 6}}
    - create: p
    - {set: plant, variables: {level: 9}}
    - records: {CONDITIONAL_SUBSCRIPTION TRIGGERED: [{catchEventId: high}, {catchEventId: full}]}
    - count: {p COMPLETED: 2, plant TERMINATED: 1}

- rule: The result of each iteration triggers the conditional event sub-processes of the process.
  model: |
    start -> basins -> rest
    basins: subProcess each==[1,2]
      start2 -> pump -> end2
    onSome: eventSubProcess
      some: start condition==level<5 nonInterrupting
    onFull: eventSubProcess
      full: start condition==level>8
  steps:
    - create: p
    - {complete: pump, variables: {level: 1}}
    - {complete: pump, variables: {level: 2}}
    - create: p
    - {complete: pump, variables: {level: 6}}
    - {complete: pump, variables: {level: 9}}
    - count: {some COMPLETED: 2, full COMPLETED: 1}
    - jobs: [rest]

- rule: An interrupting outer condition prevails over an inner one, even if a migration has added it later.
  model: |
    start -> plant
    plant: subProcess
      start2 -> pump
      inner: boundary on=pump condition==level>5 nonInterrupting out:alarm==true
      inner -> slow
  steps:
    - create: p
    - deploy: |
        start -> plant
        plant: subProcess
          start2 -> pump
          inner: boundary on=pump condition==level>5 nonInterrupting out:alarm==true
          inner -> slow
        outer: boundary on=plant condition==level>5
        outer -> vent
    - {migrate: p, map: {plant: plant, pump: pump, inner: inner}}
    - {set: p, variables: {level: 6}}
    - jobs: [vent]
    - variables: {p: {level: 6}}
