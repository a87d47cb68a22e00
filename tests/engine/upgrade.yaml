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
    - upgrade: 5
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
    - upgrade: 5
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
    - upgrade: 5
    - clock: 1h
    - complete: book
    - jobs: [ship]
    - count: {TIMER CANCELED: 1}

- rule: A cycle that ended in an incident begins again.
  model: |
    start -> wait
    remind: boundary on=wait nonInterrupting cycle==plan
  steps:
    - {create: p, variables: {plan: R/PT1H}}
    - {set: p, variables: {plan: 7}}
    - clock: 1h
    - upgrade: 5
    - resolve: wait
    - {set: p, variables: {plan: R/PT1H}}
    - resolve: wait
    - clock: 1h
    - count: {remind COMPLETED: 2}

- rule: A run from before the upgrade is not repeated, and a cycle that has moved returns to its times.
  model: &payroll "monthly: start cycle=R/2030-12-25T06:00:00Z/P1M"
  steps:
    - upgrade: 5
    - deploy: {other.bpmn: *payroll}
    - count: {p COMPLETED: 1}
    - clock: 31d
    - records: {TIMER CREATED: {dueDate: $time:2031-02-25T06:00:00Z}}

- rule: A cycle that has moved to an earlier day does not run twice in that month.
  model: "monthly: start cycle=R/2031-01-31T06:00:00Z/P1M"
  steps:
    - clock: 2031-02-01T00:00:00Z
    - clock: 2031-03-01T00:00:00Z
    - upgrade: 5
    - clock: 2031-03-29T00:00:00Z
    - records: {TIMER CREATED: {dueDate: $time:2031-04-30T06:00:00Z}}
