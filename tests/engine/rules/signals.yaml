- rule: A signal without receivers is recorded, and is not buffered.
  model: &gate |
    start -> wait -> board
    wait: catch signal=open
  steps:
    - {signal: open, variables: {gate: 8}}
    - records: {SIGNAL BROADCASTED: {signalName: open, variables: {gate: 8}}}
    - create: p
    - active: [p, wait]
    - records: {SIGNAL_SUBSCRIPTION CREATED: {catchEventId: wait, signalName: open, bpmnProcessId: p}}

- rule: A signal reaches every waiting instance on every partition, with its variables.
  settings: &partitions
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
  model: *gate
  steps:
    - create: p
    - create: p
    - create: p
    - {signal: open, variables: {gate: 8}}
    - jobs: [board, board, board]
    - variables: {p#1: {gate: 8}, p#2: {gate: 8}, p#3: {gate: 8}}
    - records: {COMMAND_DISTRIBUTION DISTRIBUTING: {valueType: SIGNAL}}

- rule: A suspended instance misses a signal, and waits again when it is resumed.
  model: *gate
  steps:
    - create: p
    - create: p
    - post: process-instances/$element:p/suspension
    - signal: open
    - post: process-instances/$element:p/resumption
    - jobs: [board]
    - signal: open
    - jobs: [board, board]

- rule: Signals trigger boundary events and event sub-processes as long as their element is active.
  model: |
    start -> board -> fly
    delay: boundary on=board signal=delay nonInterrupting
    strike: boundary on=board signal=strike
    delay -> end
    strike -> rebook
    onFog: eventSubProcess
      fog: start signal=fog
  steps:
    - create: p
    - signal: delay
    - {signal: delay, variables: {minutes: 5}}
    - variables: {p: {minutes: 5}}
    - complete: board
    - count: {delay COMPLETED: 2, SIGNAL_SUBSCRIPTION DELETED: 2}
    - create: p
    - signal: strike
    - jobs: [fly, rebook]
    - order: [board TERMINATED, strike COMPLETED]
    - signal: fog
    - count: {onFog COMPLETED: 2, p COMPLETED: 2}

- rule: A signal throw or end event broadcasts only its inputs, and applies its outputs.
  model: |
    start -> call -> last
    call: throw signal=open in:gate==pier out:called==pier
    last: end signal=closed in:door==pier+1 out:shut==door
  steps:
    - {create: p, variables: {pier: 8}, answer: {processDefinitionId: p}}
    - variables: {p: {pier: 8, called: 8, shut: 9}, call: {gate: 8}}
    - records:
        SIGNAL BROADCASTED: [{variables: {exactly: {gate: 8}}}, {variables: {exactly: {door: 9}}}]
        call ACTIVATED: {bpmnEventType: SIGNAL}
        last ACTIVATED: {bpmnEventType: SIGNAL}

- rule: Each signal starts an instance of each process that has a start event for it.
  model: &weather |
    p: process
      snow: start signal=snow
      ice: start signal=ice out:salt==cm
      snow -> plough
      ice -> grit
    news: process
      flake: start signal=snow
  steps:
    - {signal: snow, variables: {cm: 3}}
    - variables: {p: {cm: 3}, news: {cm: 3}}
    - signal: snow
    - {signal: ice, variables: {cm: 1}}
    - variables: {p: {salt: 1}}
    - jobs: [plough, plough, grit]
    - records: {ice ACTIVATED: {bpmnEventType: SIGNAL, flowScopeKey: $element:p}}
    - {create: p, status: 409}

- rule: A new version replaces the signal subscriptions of the start events, and a duplicate does not.
  model: *weather
  steps:
    - deploy: *weather
    - count: {SIGNAL_SUBSCRIPTION *: 3}
    - deploy: |
        white: start signal=snow
        white -> shovel
    - records:
        SIGNAL_SUBSCRIPTION DELETED: [{processDefinitionKey: $definition:p#1},
          {processDefinitionKey: $definition:p#1}]
    - signal: snow
    - signal: ice
    - jobs: [shovel]

- rule: A signal starts one instance, however many partitions there are.
  settings: *partitions
  model: *weather
  steps:
    - signal: ice
    - jobs: [grit]

- rule: Signals that one step throws each start an instance with their own variables.
  model: *weather
  steps:
    - deploy: |
        sensor: process
          start -> zones
          zones: subProcess each==[4,6] item=zone
            start2 -> tell
            tell: end signal=snow in:cm==zone
    - create: sensor
    - variables: {p#1: {cm: 4}, p#2: {cm: 6}}

- rule: A signal name that is not a string causes an incident at the element that throws or waits.
  model: |
    start -> call
    start -> last
    start -> wait
    start -> board
    call: throw signal==topic
    last: end signal==topic
    wait: catch signal==topic
    heard: boundary on=board signal==topic
    heard -> end
  steps:
    - create: p
    - incidents: [call EXTRACT_VALUE_ERROR, last EXTRACT_VALUE_ERROR, wait EXTRACT_VALUE_ERROR,
        board EXTRACT_VALUE_ERROR]
    - records: {INCIDENT CREATED board: {variableScopeKey: $element:board}}
    - {set: p, variables: {topic: open}}
    - resolve: wait
    - resolve: board
    - resolve: call
    - resolve: last
    - active: []

- rule: A signal reaches the catch events of sibling branches of the fork that leads to its throw event.
  model: |
    start -> and -> left -> board
    and -> call
    and -> right -> board
    left: catch signal=open
    right: catch signal=open
    call: throw signal=open
  steps:
    - create: p
    - jobs: [board, board]

- rule: A signal does not reach a catch event that follows its throw event, or one that the signal itself activates.
  model: |
    start -> call -> wait -> again
    call: throw signal=open
    wait: catch signal=open
    again: catch signal=open
  steps:
    - create: p
    - active: [p, wait]
    - signal: open
    - active: [p, again]

- rule: A signal end event triggers the boundary event of its own sub-process.
  model: |
    start -> boarding -> fly
    boarding: subProcess
      start2 -> last
      last: end signal=closed
    closed: boundary on=boarding signal=closed nonInterrupting
    closed -> announce
  steps:
    - create: p
    - jobs: [fly, announce]

- rule: A signal end event triggers an event sub-process of its own process.
  model: |
    start -> last
    last: end signal=closed
    onClosed: eventSubProcess
      closed: start signal=closed
      closed -> announce
  steps:
    - create: p
    - jobs: [announce]

- rule: A signal that interrupts the scope of its throw event prevents the following task.
  model: |
    start -> call -> fly
    call: throw signal=fog
    onFog: eventSubProcess
      fog: start signal=fog
      fog -> announce
  steps:
    - create: p
    - jobs: [announce]
    - count: {JOB CREATED fly: 0}

- rule: Many signals of one instance each start an instance at the signal start event, not at the none start event.
  model: |
    p: process
      start -> towers
      towers: subProcess 'each==for n in 1..30 return n'
        start2 -> toll
        toll: end signal=bell
    town: process
      start3 -> end
      heard: start signal=bell
  steps:
    - create: p
    - count: {heard COMPLETED: 30, start3 ACTIVATED: 0}
