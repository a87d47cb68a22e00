- rule: An activity's timers begin during its activation, and end during its completion or termination.
  model: &oven |
    start -> bake
    burnt: boundary on=bake duration=PT2H
    peek: boundary on=bake cycle='=cycle(duration("PT50M"))' nonInterrupting
    burnt -> air
    burnt -> scrub
  steps:
    - create: p
    - clock: 50m
    - complete: bake
    - order: [bake ACTIVATING, TIMER CREATED, TIMER CREATED, bake ACTIVATED, TIMER TRIGGERED, TIMER CREATED peek,
        JOB COMPLETED, bake COMPLETING, TIMER CANCELED, TIMER CANCELED, bake COMPLETED, p COMPLETED]
    - create: p
    - cancel: p
    - order: [bake TERMINATING, TIMER CANCELED, TIMER CANCELED, bake TERMINATED]

- rule: An interrupting event begins after its activity has ended, and takes all its flows.
  model: *oven
  steps:
    - create: p
    - clock: 2h
    - order: [TIMER TRIGGERED burnt, bake TERMINATING, JOB CANCELED, bake TERMINATED, burnt ACTIVATING]
    - active: [p, air, scrub]

- rule: An event at a sub-process ends it from the inside, and does not see its variables.
  model: &shift |
    start -> shift
    shift: subProcess in:tray==2
      start2 -> bake
    burnt: boundary on=shift duration=PT2H out:lost==tray
  steps:
    - {create: p, variables: {tray: 1}}
    - clock: 2h
    - order: [TIMER TRIGGERED, shift TERMINATING, bake TERMINATING, JOB CANCELED, bake TERMINATED, shift TERMINATED,
        burnt ACTIVATING, burnt ACTIVATED, burnt COMPLETING, burnt COMPLETED, p COMPLETED]
    - variables: {p: {tray: 1, lost: 1}}

- rule: Records of a process event enclose the interruption.
  model: *shift
  steps:
    - create: p
    - clock: 2h
    - order: [PROCESS_EVENT TRIGGERING burnt, shift TERMINATING, shift TERMINATED, PROCESS_EVENT TRIGGERED burnt]

- rule: The correlation key of a boundary event sees the inputs of its activity.
  model: &recall |
    start -> bake
    bake: job in:batch==lot
    recall: boundary on=bake message=recall key==batch
  steps:
    - {create: p, variables: {batch: outer, lot: inner}}
    - records: {MESSAGE_SUBSCRIPTION CREATED: {correlationKey: inner}}

- rule: An invalid correlation key is an incident in the scope of the activity.
  model: *recall
  steps:
    - {create: p, variables: {batch: false, lot: false}}
    - records:
        INCIDENT CREATED bake: {errorType: EXTRACT_VALUE_ERROR, elementInstanceKey: $element:bake, jobKey: -1,
          variableScopeKey: $element:bake}
    - jobs: []

- rule: Durations and names of boundary events see the inputs of the activity.
  model: |
    start -> bake
    bake: job in:own=PT1H
    burnt: boundary on=bake duration==own
    bell: boundary on=bake signal==own
    recall: boundary on=bake message==own key='="k"'
  steps:
    - {create: p, variables: {own: PT9H}}
    - records: {TIMER CREATED: {dueDate: '$time:2031-01-06T01:00:00Z'}}
    - count: {SIGNAL_SUBSCRIPTION CREATED PT1H: 1, MESSAGE_SUBSCRIPTION CREATED PT1H: 1}

- rule: Non-interrupting events occur repeatedly, and the end of the activity does not set their variables again.
  model: |
    start -> shift
    shift: subProcess
      start2 -> bake
    more: boundary on=shift message=more key='="k"' nonInterrupting
    less: boundary on=shift message=less key='="k"' nonInterrupting
    bell: boundary on=shift signal=bell nonInterrupting
  steps:
    - create: p
    - {publish: more, variables: {rolls: 20}}
    - publish: less
    - publish: more
    - signal: bell
    - {set: p, variables: {rolls: 30}}
    - complete: bake
    - count: {more COMPLETED: 2, less COMPLETED: 1, bell COMPLETED: 1, p COMPLETED: 1}
    - records: {VARIABLE UPDATED: [{value: '30'}]}

- rule: A signal, error or escalation event without an outgoing flow ends its path.
  model: |
    start -> bake
    start -> knead
    start -> shift
    shift: subProcess
      start2 -> help
      help: throw escalation=help
    bell: boundary on=bake signal=bell
    sticky: boundary on=knead error=sticky
    helped: boundary on=shift escalation=help
  steps:
    - create: p
    - signal: bell
    - {throw: knead, errorCode: sticky}
    - order: [shift TERMINATED, bake TERMINATED, knead TERMINATED, p COMPLETED]

- rule: A triggered boundary event is dropped if the instance is cancelled before its activity has ended.
  model: &slow |
    start -> shift
    shift: subProcess
      start2 -> taste
      taste: user taskListener:canceling=tidy
    burnt: boundary on=shift duration=PT2H
    closing: eventSubProcess
      close: start signal=close
  steps:
    - create: p
    - clock: 2h
    - {cancel: p, background: true}
    - complete: tidy
    - count: {burnt ACTIVATING: 0, p TERMINATED: 1}

- rule: A triggered boundary event is dropped if an event sub-process interrupts before its activity has ended.
  model: *slow
  steps:
    - create: p
    - clock: 2h
    - signal: close
    - complete: tidy
    - count: {burnt ACTIVATING: 0}
    - order: [shift TERMINATED, closing ACTIVATING, closing COMPLETED, p COMPLETED]

- rule: A boundary event does not interrupt a task whose output has an incident.
  model: |
    start -> bake
    bake: job out:n='=assert(n, n != null)'
    burnt: boundary on=bake duration=PT2H
  steps:
    - create: p
    - complete: bake
    - clock: 2h
    - incidents: [bake IO_MAPPING_ERROR]

- rule: The termination of a sub-process's content has an event of its batch.
  model: |
    start -> stay
    stay: subProcess
      start2 -> sleep
    alarm: boundary on=stay duration=PT8H
  steps:
    - create: p
    - clock: 8h
    - order: [stay TERMINATING, sleep TERMINATING]
    - count: {PROCESS_INSTANCE_BATCH TERMINATED: 1}
