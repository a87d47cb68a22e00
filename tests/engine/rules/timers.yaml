- rule: A timer is due after its duration, and keeps its key and fields when it triggers or is cancelled.
  model: &dough |
    start -> rise -> bake
    rise: catch duration==span
  steps:
    - {create: p, variables: {span: PT1H}}
    - clock: 3599s
    - jobs: []
    - clock: 1s
    - order: [TIMER CREATED, '>TIMER TRIGGER', '>PROCESS_INSTANCE COMPLETE_ELEMENT rise', rise COMPLETED]
    - records:
        TIMER TRIGGERED: {key: $timer:rise, dueDate: $time:2031-01-06T01:00:00Z, elementInstanceKey: $element:rise,
          processInstanceKey: $element:p, repetitions: 1}
        '>TIMER TRIGGER': {sourceRecordPosition: -1}
    - {create: p, variables: {span: P1M}}
    - cancel: p
    - records:
        TIMER CANCELED: {key: $timer:rise, dueDate: $time:2031-02-06T01:00:00Z, elementInstanceKey: $element:rise}

- rule: A timer with a zero or negative duration, or a past date, triggers at once.
  model: |
    start -> zero -> negative -> past -> bake
    zero: catch duration=PT0S
    negative: catch duration=-PT3H
    past: catch date=2020-02-02T00:00:00Z
  steps:
    - create: p
    - clock: 1ms
    - clock: 1ms
    - jobs: [bake]

- rule: Timers with date expressions trigger independently, and one at a boundary belongs to its activity.
  model: |
    start -> rise -> end
    start -> bake
    rise: catch 'date==now() + duration("PT2H")'
    burnt: boundary on=bake 'date==date and time(date("2031-01-07"), time("T06:00:00@UTC"))'
    burnt -> end
  steps:
    - create: p
    - records: {TIMER CREATED burnt: {elementInstanceKey: $element:bake, dueDate: $time:2031-01-07T06:00:00Z}}
    - clock: 2h
    - active: [p, bake]
    - clock: 28h
    - active: []

- rule: A cycle repeats as often as it says, or until its activity ends.
  model: &oven |
    start -> bake
    turn: boundary on=bake cycle=R2/PT1H nonInterrupting
    look: boundary on=bake cycle=R/PT1H nonInterrupting
    turn -> end
    look -> end
  steps:
    - create: p
    - clock: 1h
    - clock: 1h
    - clock: 1h
    - complete: bake
    - clock: 1h
    - count: {turn COMPLETED: 2, look COMPLETED: 3, TIMER CANCELED: 1}

- rule: A cycle that is late by less than its interval keeps its rhythm.
  model: *oven
  steps:
    - create: p
    - clock: 90m
    - records: {TIMER CREATED turn: {dueDate: $time:2031-01-06T02:00:00Z, elementInstanceKey: $element:bake}}

- rule: A cycle that is late by an interval or more triggers once, and again one interval later.
  model: *oven
  steps:
    - create: p
    - clock: 2h
    - records: {TIMER CREATED turn: {dueDate: $time:2031-01-06T03:00:00Z, repetitions: 1}}
    - clock: 330m
    - count: {look COMPLETED: 2}
    - records: {TIMER CREATED look: {dueDate: $time:2031-01-06T08:30:00Z}}

- rule: A timer of a suspended instance triggers when the instance is resumed.
  model: *dough
  steps:
    - {create: p, variables: {span: PT1H}}
    - post: process-instances/$element:p/suspension
    - post: process-instances/$element:p/resumption
    - post: process-instances/$element:p/suspension
    - clock: 2h
    - jobs: []
    - post: process-instances/$element:p/resumption
    - clock: 0s
    - jobs: [bake]

- rule: The timer of an event sub-process interrupts an element that has an incident.
  model: |
    start -> xor -[= ready]-> bake
    onLate: eventSubProcess
      late: start duration=PT1H
  steps:
    - create: p
    - clock: 1h
    - incidents: []
    - count: {onLate COMPLETED: 1, p COMPLETED: 1}

- rule: A missing or invalid duration causes an incident, and the timer runs from its resolution.
  model: *dough
  steps:
    - create: p
    - incidents: [rise EXTRACT_VALUE_ERROR]
    - {set: rise, variables: {span: soon}}
    - resolve: rise
    - incidents: [rise EXTRACT_VALUE_ERROR]
    - clock: 1h
    - {set: rise, variables: {span: PT1H}}
    - resolve: rise
    - records: {TIMER CREATED: [{dueDate: $time:2031-01-06T02:00:00Z}]}

- rule: A timer expression of the wrong type causes an incident at the waiting element.
  model: |
    start -> rise
    start -> bake
    start -> cool
    rise: catch duration==today()
    burnt: boundary on=bake date==when
    look: boundary on=cool cycle==cycle(duration(when)) nonInterrupting
    burnt -> end
    look -> end
  steps:
    - {create: p, variables: {when: soon}}
    - incidents: [rise EXTRACT_VALUE_ERROR, bake EXTRACT_VALUE_ERROR, cool EXTRACT_VALUE_ERROR]
    - jobs: []

- rule: A start timer belongs to no instance, and starts one at its own event each time that it triggers.
  model: &hourly |
    start -> idle
    tick: start cycle=R2/PT1H
    tick -> feed
  steps:
    - records:
        TIMER CREATED: {processInstanceKey: -1, elementInstanceKey: -1, processDefinitionKey: $definition:p,
          dueDate: $time:2031-01-06T01:00:00Z}
    - clock: 1h
    - records: {TIMER TRIGGERED: {elementInstanceKey: -1, targetElementId: tick}}
    - order: ['>PROCESS_INSTANCE ACTIVATE_ELEMENT p', p ACTIVATED, tick ACTIVATING]
    - clock: 5h
    - clock: 1h
    - jobs: [feed, feed]

- rule: A duplicate deployment neither moves nor repeats a start timer.
  model: &once |
    tick: start 'date==now() + duration("PT1H")'
  steps:
    - clock: 30m
    - deploy: *once
    - clock: 30m
    - deploy: *once
    - clock: 2h
    - count: {TIMER CREATED: 1, p COMPLETED: 1}

- rule: A new version cancels the start timers of the previous one.
  model: *hourly
  steps:
    - clock: 1h
    - deploy: |
        tick: start 'cycle==cycle(duration("PT2H"))'
        tick -> water
    - clock: 1h
    - jobs: [feed]
    - clock: 1h
    - deploy: start -> idle
    - clock: 9h
    - jobs: [feed, water]
    - records: {TIMER CANCELED: [{processDefinitionKey: $definition:p#1}, {processDefinitionKey: $definition:p#2}]}

- rule: Start timers of one process and of several processes trigger independently, also when they are due together.
  model: |
    p: process
      often: start cycle=R/PT1H
      seldom: start cycle=R/PT2H
    vet: process
      visit: start date=2031-01-06T03:00:00+01:00
  steps:
    - clock: 1h
    - count: {often COMPLETED: 1, seldom COMPLETED: 0, vet COMPLETED: 0}
    - clock: 1h
    - count: {often COMPLETED: 2, seldom COMPLETED: 1, vet COMPLETED: 1}

- rule: A cycle with a start date first triggers at that date, and a delay does not shift it.
  model: |
    tick: start cycle=R2/2031-01-06T06:00:00+01:00[Europe/Oslo]/PT1H
  steps:
    - clock: 4h
    - count: {p COMPLETED: 0}
    - clock: 90m
    - clock: 30m
    - clock: 1h
    - records: {TIMER TRIGGERED: [{dueDate: $time:2031-01-06T05:00:00Z}, {dueDate: $time:2031-01-06T06:00:00Z}]}

- rule: A cron expression is due at its next match.
  model: |
    a: start 'cycle=* * * * * *'
    b: start 'cycle=*/20 * * * * *'
    c: start 'cycle=30-40 7 4 * * *'
    d: start 'cycle=* * * 9 8 *'
    e: start 'cycle=0 0 * L * *'
    f: start 'cycle=0 0 0 L-2 * *'
    g: start 'cycle=0 0 * 1W * *'
    h: start 'cycle=0 0 * LW 5 *'
  steps:
    - records:
        TIMER CREATED a: {dueDate: $time:2031-01-06T00:00:01Z, repetitions: -1}
        TIMER CREATED b: {dueDate: $time:2031-01-06T00:00:20Z}
        TIMER CREATED c: {dueDate: $time:2031-01-06T04:07:30Z}
        TIMER CREATED d: {dueDate: $time:2031-08-09T00:00:00Z}
        TIMER CREATED e: {dueDate: $time:2031-01-31T00:00:00Z}
        TIMER CREATED f: {dueDate: $time:2031-01-29T00:00:00Z}
        TIMER CREATED g: {dueDate: $time:2031-02-03T00:00:00Z}
        TIMER CREATED h: {dueDate: $time:2031-05-30T00:00:00Z}
    - clock: 25d
    - count: {p COMPLETED: 5}
    - records:
        TIMER CREATED e: {dueDate: $time:2031-01-31T01:00:00Z}
        TIMER CREATED f: {dueDate: $time:2031-02-26T00:00:00Z}

- rule: A cron expression needs six fields with values in their ranges.
  steps:
    - {deploy: 'tick: start "cycle=0 4 * * *"', status: 400}
    - {deploy: 'tick: start "cycle=0 0 4 * * * *"', status: 400}
    - {deploy: 'tick: start "cycle=60 0 4 * * *"', status: 400}
    - {deploy: 'tick: start "cycle=0 40-5 4 * * *"', status: 400}
    - {deploy: 'tick: start "cycle=0 0 24 * * *"', status: 400}
    - {deploy: 'tick: start "cycle=0 0 22-3 * * *"', status: 400}
    - {deploy: 'tick: start "cycle=0 0 4 0 * *"', status: 400}
    - {deploy: 'tick: start "cycle=0 0 4 * 13 *"', status: 400}
    - {deploy: 'tick: start "cycle=0 0 4 * * 8"', status: 400}
    - {deploy: 'tick: start "cycle=0 0 4 * * MON*"', status: 400}

- rule: A cron expression for a date that does not exist is accepted, and creates no timer.
  differs: In Zeebe it is due at once, although that date never comes.
  model: |
    tick: start 'cycle=0 0 4 30 2 *'
  steps:
    - count: {TIMER CREATED: 0}

- rule: A timer is recorded as triggered before the command that completes its event.
  model: *dough
  steps:
    - {create: p, variables: {span: PT1H}}
    - clock: 1h
    - order: [TIMER TRIGGERED, '>PROCESS_INSTANCE COMPLETE_ELEMENT rise', rise COMPLETING]

- rule: A triggered start timer names the instance that it starts.
  model: *hourly
  steps:
    - clock: 1h
    - records: {TIMER TRIGGERED: {processInstanceKey: $element:p}}

- rule: The expression of a cycle is evaluated again for each interval, but not for the number of repetitions.
  model: |
    start -> bake
    look: boundary on=bake cycle==plan nonInterrupting
    look -> end
  steps:
    - {create: p, variables: {plan: R2/PT1H}}
    - {set: p, variables: {plan: R9/PT3H}}
    - clock: 1h
    - records: {TIMER CREATED: {dueDate: $time:2031-01-06T04:00:00Z, repetitions: 1}}

- rule: Timers that become due together trigger in the order of their due dates.
  model: |
    start -> bake
    burnt: boundary on=bake duration=PT2H
    look: boundary on=bake duration=PT1H nonInterrupting
    smoke: boundary on=bake duration=PT3H nonInterrupting
    burnt -> discard
    look -> turn
    smoke -> air
  steps:
    - create: p
    - clock: 4h
    - jobs: [turn, discard]

- rule: A new version with the same dated cycle does not repeat a run.
  differs: Zeebe starts an instance at once and shifts the cycle. A deployment must not repeat scheduled work.
  model: |
    tick: start cycle=R/2031-01-07T05:00:00Z/P7D
  steps:
    - clock: 29h
    - clock: 2d
    - deploy: |
        tick: start cycle=R/2031-01-07T05:00:00Z/P7D
        tick -> end
    - clock: 1s
    - count: {p ACTIVATED: 1}
    - records: {TIMER CREATED: {dueDate: $time:2031-01-14T05:00:00Z}}

- rule: A start cycle whose date is long past triggers at its deployment, and keeps all its repetitions.
  model: |
    tick: start cycle=R3/2029-05-01T00:00:00Z/PT1H
  steps:
    - until: p COMPLETED
    - count: {p COMPLETED: 1}
    - clock: 61m
    - clock: 61m
    - clock: 61m
    - records:
        TIMER TRIGGERED: [{dueDate: '$time:2031-01-06T00:00:00Z'}, {dueDate: '$time:2031-01-06T01:00:00Z'},
          {dueDate: '$time:2031-01-06T02:00:00Z'}]
    - count: {TIMER CREATED: 3}

- rule: An endless start cycle with a past date triggers at its deployment, also between two of its times.
  model: |
    tick: start cycle=R/2029-05-01T00:20:00Z/PT1H
  steps:
    - clock: 1ms
    - records: {TIMER TRIGGERED: [{dueDate: '$time:2031-01-06T00:00:00Z'}]}

- rule: Each process of one resource has its own start timer.
  model: |
    p: process
      hourly: start cycle=R/PT1H
    audit: process
      daily: start cycle=R/P1D
  steps:
    - records:
        TIMER CREATED hourly: [{processDefinitionKey: $definition:p}]
        TIMER CREATED daily: [{processDefinitionKey: $definition:audit}]

- rule: A timer can be due in centuries.
  model: &age |
    start -> age
    age: catch duration==span
  steps:
    - {create: p, variables: {span: PT12000000000S}}
    - records: {TIMER CREATED: {dueDate: 13925424000000}}

- rule: A duration beyond the range of time causes an incident until it is corrected.
  model: *age
  steps:
    - {create: p, variables: {span: P400000000Y}}
    - {create: p, variables: {span: P2000000000Y}}
    - incidents: [age EXTRACT_VALUE_ERROR, age EXTRACT_VALUE_ERROR]
    - {set: age, variables: {span: PT1H}}
    - resolve: age
    - count: {TIMER CREATED: 1}

- rule: A cycle or date beyond the range of time causes an incident at the activity of its boundary event.
  model: |
    start -> store
    start -> guard
    turn: boundary on=store cycle==rhythm nonInterrupting
    over: boundary on=guard date==day
    turn -> end
    over -> end
  steps:
    - {create: p, variables: {rhythm: R/P400000000Y, day: '+400000000-03-01T00:00:00Z'}}
    - incidents: [store EXTRACT_VALUE_ERROR, guard EXTRACT_VALUE_ERROR]
    - records: {INCIDENT CREATED store: {variableScopeKey: $element:store}}
