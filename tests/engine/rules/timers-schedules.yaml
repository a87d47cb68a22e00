- rule: A cycle with a start date returns to its times after a short month and after an outage.
  differs: Zeebe counts from the last due date or from the present, so its schedule moves for good.
  model: &payroll |
    monthly: start cycle=R5/2031-01-31T06:00:00Z/P1M
    monthly -> end
  steps:
    - clock: 2031-01-31T06:00:00Z
    - records: {TIMER CREATED: {dueDate: $time:2031-02-28T06:00:00Z}}
    - clock: 2031-02-28T06:00:00Z
    - records: {TIMER CREATED: {dueDate: $time:2031-03-31T06:00:00Z}}
    - clock: 2031-07-03T14:37:00Z
    - records: {TIMER CREATED: {dueDate: $time:2031-07-31T06:00:00Z, repetitions: 2}}
    - count: {p COMPLETED: 3}

- rule: A cycle returns to its time of day after the clocks were put forward.
  differs: Zeebe counts from the last due date (source only), so its schedule moves for good.
  model: |
    nightly: start cycle=R/2031-03-29T02:30:00+01:00[Europe/Berlin]/P1D
  steps:
    - clock: 2031-03-29T02:30:00+01:00
    - clock: 2031-03-30T03:30:00+02:00
    - records: {TIMER CREATED: {dueDate: $time:2031-03-31T02:30:00+02:00}}

- rule: A new or reinstated version continues a dated cycle, even after a version without it.
  differs: Zeebe starts another instance at once (source only). A deployment must not repeat scheduled work.
  model: *payroll
  steps:
    - clock: 2031-02-03T00:00:00Z
    - deploy: {other.bpmn: *payroll}
    - post: resources/$definition:p/deletion
    - deploy: start -> end
    - post: resources/$definition:p/deletion
    - deploy: "renamed: start cycle=R5/2031-01-31T06:00:00Z/P1M"
    - records: {TIMER CREATED renamed: {dueDate: $time:2031-02-28T06:00:00Z, repetitions: 4}}
    - count: {p COMPLETED: 1}

- rule: A past date starts one instance for all versions, until the process is deleted.
  differs: Zeebe starts another instance at once (source only). A deployment must not repeat scheduled work.
  model: &launch "once: start date=2030-01-01T00:00:00Z"
  steps:
    - deploy: {other.bpmn: *launch}
    - post: resources/$definition:p/deletion
    - count: {p COMPLETED: 1}
    - post: resources/$definition:p#1/deletion
    - deploy: *launch
    - count: {p COMPLETED: 2}

- rule: A date that counts from the deployment applies to each version.
  model: &soon "once: start date==now()"
  steps:
    - deploy: {other.bpmn: *soon}
    - count: {p COMPLETED: 2}

- rule: The days of a FEEL duration have 24 hours, and those of a text are calendar days.
  settings: {ZEEBE_BROKER_TIMEZONE: Europe/Berlin}
  model: |
    start -> wait
    exact: boundary on=wait duration='=duration("PT240H")'
    days: boundary on=wait duration=P10D
  steps:
    - clock: 2031-03-25T12:00:00Z
    - create: p
    - records:
        TIMER CREATED exact: {dueDate: $time:2031-04-04T12:00:00Z}
        TIMER CREATED days: {dueDate: $time:2031-04-04T11:00:00Z}

- rule: A cycle whose expression fails continues with its remaining repetitions after the incident.
  model: |
    start -> wait
    remind: boundary on=wait nonInterrupting cycle==plan
  steps:
    - {create: p, variables: {plan: R3/PT1H}}
    - {set: p, variables: {plan: 7}}
    - clock: 1h
    - resolve: wait
    - incidents: [wait EXTRACT_VALUE_ERROR]
    - {set: p, variables: {plan: R3/PT1H}}
    - resolve: wait
    - records: {TIMER CREATED: {dueDate: $time:2031-01-06T02:00:00Z, repetitions: 2}}
    - clock: 1h
    - count: {remind COMPLETED: 2}

- rule: A start cycle whose expression fails reports an error.
  model: |
    hourly: start cycle='=if now().hour = 0 then "R/PT1H" else null'
  steps:
    - clock: 1h
    - records: {ERROR CREATED: {exceptionMessage: ~hourly}}

- rule: The first run of an overdue cycle does not replace the next one, however soon that is.
  model: "daily: start cycle=R/2030-01-01T01:00:00Z/P1D"
  steps:
    - count: {p COMPLETED: 1}
    - records: {TIMER CREATED: {dueDate: $time:2031-01-06T01:00:00Z}}

- rule: A reinstated cycle does not make up for a run that was due while another version had its own.
  differs: Zeebe starts another instance at once (source only). A deployment must not repeat scheduled work.
  model: "tick: start cycle=R/2031-01-06T01:00:00Z/PT1H"
  steps:
    - clock: 70m
    - deploy: "tick: start cycle=R/2031-01-06T02:00:00Z/PT1H"
    - clock: 1h
    - post: resources/$definition:p/deletion
    - count: {p COMPLETED: 2}
    - records: {TIMER CREATED: {dueDate: $time:2031-01-06T03:00:00Z}}

- rule: A computed cycle that is deployed again at the instant of its run does not repeat it.
  differs: Zeebe starts another instance at once (source only). A deployment must not repeat scheduled work.
  model: &computed |
    tick: start cycle='="R/" + string(today()) + "T06:00:00Z/P1D"'
  steps:
    - clock: 6h
    - deploy: {other.bpmn: *computed}
    - count: {p COMPLETED: 1}

- rule: A start timer that has lost its cluster variable is parked, and the unchanged file continues it.
  steps:
    - &plan {post: cluster-variables/global, name: plan, value: "R/2031-01-06T01:00:00Z/PT1H"}
    - &planned {deploy: "tick: start cycle==camunda.vars.env.plan"}
    - delete: cluster-variables/global/plan
    - clock: 70m
    - *plan
    - *planned
    - *planned
    - count: {p COMPLETED: 1, PROCESS CREATED: 2, ERROR CREATED: 1}
    - records: {TIMER CREATED: {dueDate: $time:2031-01-06T02:00:00Z}}

- rule: So is that of a version that is reinstated without its cluster variable.
  steps:
    - *plan
    - *planned
    - deploy: start
    - delete: cluster-variables/global/plan
    - post: resources/$definition:p/deletion
    - records: {TIMER CREATED: {dueDate: $time:9999-01-01T00:00:00Z}}
    - count: {ERROR CREATED: 1}
    - *plan
    - *planned
    - records: {TIMER CREATED: {dueDate: $time:2031-01-06T01:00:00Z, repetitions: -1}}

- rule: A new version continues a dated cycle of a cluster variable, unless that has changed.
  steps:
    - {<<: *plan, value: "R3/2031-01-06T01:00:00Z/PT1H"}
    - *planned
    - clock: 70m
    - deploy: {other.bpmn: "tick: start cycle==camunda.vars.env.plan"}
    - records: {TIMER CREATED: {dueDate: $time:2031-01-06T02:00:00Z, repetitions: 2}}
    - {put: cluster-variables/global/plan, value: "R/2031-01-06T01:00:00Z/PT1H"}
    - *planned
    - records: {TIMER CREATED: {repetitions: -1}}
