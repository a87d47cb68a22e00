# Run with --previous, the program of 0.2.0. The step `upgrade` starts this release on its data.
- rule: An instance that could not subscribe with its start message's variables continues.
  model: |
    placed: start message=placed
    placed -> pack
    stop: eventSubProcess
      withdrawn: start message=withdrawn key==order
      withdrawn -> refund
  steps:
    - {publish: placed, variables: {order: k}}
    - incidents: [p EXTRACT_VALUE_ERROR]
    - upgrade: 6
    - resolve: p
    - {publish: withdrawn, variables: {reason: late}}
    - jobs: [refund]
    - variables: {p: {order: k, reason: late}}

- rule: A scope that waited at its start event does not subscribe twice.
  model: |
    start: start listener:end=check
    start -> pack
    late: eventSubProcess
      overdue: start duration=PT1H nonInterrupting
  steps:
    - create: p
    - upgrade: 6
    - complete: check
    - clock: 1h
    - count: {TIMER CREATED: 1, late COMPLETED: 1}

- rule: A task that waited for its end listener is not interrupted, and leaves no timer.
  model: |
    start -> pay -> ship
    pay: job listener:end=book
    late: boundary on=pay duration=PT1H
  steps:
    - create: p
    - complete: pay
    - upgrade: 6
    - clock: 1h
    - complete: book
    - jobs: [ship]
    - count: {TIMER CANCELED: 1}

- rule: A cycle that ended in an incident continues.
  model: |
    start -> wait
    remind: boundary on=wait nonInterrupting cycle==plan
  steps:
    - {create: p, variables: {plan: R/PT1H}}
    - {set: p, variables: {plan: 7}}
    - clock: 1h
    - upgrade: 6
    - resolve: wait
    - {set: p, variables: {plan: R/PT1H}}
    - resolve: wait
    - clock: 1h
    - count: {remind COMPLETED: 2}

- rule: A run from before the upgrade is not repeated, and a cycle that has moved returns to its times.
  model: &payroll "monthly: start cycle=R/2030-12-25T06:00:00Z/P1M"
  steps:
    - upgrade: 6
    - deploy: {other.bpmn: *payroll}
    - count: {p COMPLETED: 1}
    - clock: 31d
    - records: {TIMER CREATED: {dueDate: $time:2031-02-25T06:00:00Z}}

- rule: A cycle that has moved to an earlier day does not run twice in that month.
  model: "monthly: start cycle=R/2031-01-31T06:00:00Z/P1M"
  steps:
    - clock: 2031-02-01T00:00:00Z
    - clock: 2031-03-01T00:00:00Z
    - upgrade: 6
    - clock: 2031-03-29T00:00:00Z
    - records: {TIMER CREATED: {dueDate: $time:2031-04-30T06:00:00Z}}

- rule: A dated cycle that ended in an incident has only its future runs.
  model: |
    start -> wait
    remind: boundary on=wait nonInterrupting cycle==plan
  steps:
    - {create: p, variables: &dated {plan: "R3/2031-01-06T01:00:00Z/PT1H"}}
    - {set: p, variables: {plan: 7}}
    - clock: 70m
    - upgrade: 6
    - {set: p, variables: *dated}
    - resolve: wait
    - count: {remind COMPLETED: 1}
    - records: {TIMER CREATED: {dueDate: $time:2031-01-06T02:00:00Z, repetitions: 2}}

- rule: A version that was replaced before the upgrade repeats no run when it is reinstated.
  model: *payroll
  steps:
    - deploy: start
    - upgrade: 6
    - post: resources/$definition:p/deletion
    - count: {p COMPLETED: 1}
    - records: {TIMER CREATED: {dueDate: $time:2031-01-25T06:00:00Z}}

- rule: An instance with an incident before its start event can be migrated.
  model: |
    placed: start message=placed
    placed -> pack
    stop: eventSubProcess
      withdrawn: start message=withdrawn key==mistyped
  steps:
    - publish: placed
    - upgrade: 6
    - deploy: "placed: start message=placed\nplaced -> ship"
    - {migrate: p, map: {pack: ship}}
    - resolve: p
    - jobs: [ship]
