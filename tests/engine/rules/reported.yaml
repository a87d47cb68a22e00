- rule: An interrupting timer cancels the job of its task.
  model: |
    start -> pay -> end
    late: boundary on=pay duration=PT1H
    late -> remind
  steps:
    - {create: p, variables: {total: 5}}
    - records: {TIMER CREATED late: {dueDate: $time:2031-01-06T01:00:00Z, elementInstanceKey: $element:pay}}
    - clock: 1h
    - order: [pay TERMINATING, JOB CANCELED pay, late COMPLETED]
    - active: [p, remind]
