- rule: The listeners of the creation run before those of the model's assignment.
  model: &intake |
    start -> triage
    triage: user assignmentDefinition.assignee=ida taskListener:creating=file taskListener:assigning=page
  steps:
    - create: p
    - {complete: file, result: &deny {type: userTask, denied: true, deniedReason: busy}, status: 400}
    - {throw: file, errorCode: x, status: 409}
    - complete: file
    - {set: triage, variables: {a: 1}, local: true, status: 409}
    - complete: page
    - order: [USER_TASK CREATING, JOB COMPLETED file, USER_TASK CREATED, USER_TASK ASSIGNING, JOB COMPLETED page,
        USER_TASK ASSIGNED]
    - records:
        USER_TASK *: [{assignee: ida}, {assignee: '', changedAttributes: []}, {assignee: ida},
          {assignee: ida, changedAttributes: [assignee]}]
        JOB CREATED: [{jobKind: TASK_LISTENER, jobListenerEventType: CREATING}, {jobListenerEventType: ASSIGNING}]

- rule: The listener of the model's assignment has the action assign.
  model: *intake
  steps:
    - create: p
    - complete: file
    - records: {JOB CREATED page: {customHeaders: {'io.camunda.zeebe:action': assign}}}

- rule: A task is free after the model's assignment is denied.
  model: *intake
  steps:
    - create: p
    - complete: file
    - {complete: page, result: *deny}
    - post: user-tasks/$task:triage/completion
    - records: {USER_TASK ASSIGNMENT_DENIED: {assignee: ''}, USER_TASK COMPLETED: {assignee: ''}}

- rule: A listener's headers have those of the task, and its attributes that are not empty.
  model:
    chart.form: '{"id": "chart", "components": []}'
    p.bpmn: |
      start -> triage
      triage: user header:ward=3 formDefinition.formId=chart taskListener:completing==kind
        <zeebe:assignmentDefinition assignee="ida" candidateGroups="day, night" candidateUsers="max"/>
  steps:
    - {create: p, variables: {kind: audit}}
    - {patch: user-tasks/$task:triage, changeset: {candidateUsers: [], dueDate: &day '2031-03-01T10:00:07Z'}}
    - &complete {post: user-tasks/$task:triage/completion, background: true, as: request}
    - records:
        JOB CREATED audit:
          customHeaders:
            exactly:
              ward: '3'
              io.camunda.zeebe:action: complete
              io.camunda.zeebe:assignee: ida
              io.camunda.zeebe:candidateGroups: '["day","night"]'
              io.camunda.zeebe:dueDate: *day
              io.camunda.zeebe:formKey: $form:chart
              io.camunda.zeebe:priority: '50'
              io.camunda.zeebe:userTaskKey: $task:triage
    - complete: audit

- rule: Listeners see the variables of a completion before they are set, and cannot add any.
  model: &closing |
    start -> triage
    triage: user taskListener:completing=a taskListener:completing=b
  steps:
    - {create: p, variables: {bed: 1, pulse: 0}}
    - &report {post: user-tasks/$task:triage/completion, variables: {pulse: 72, note: null}, action: admit,
        background: true, as: request}
    - {activate: a, answer: {jobs: [{variables: {exactly: {bed: 1, pulse: 72, note: null}}}]}}
    - {complete: a, variables: {x: 1}, status: 400}
    - complete: a
    - {activate: b, fetchVariable: [note], answer: {jobs: [{variables: {exactly: {note: null}}}]}}
    - variables: {p: {bed: 1, pulse: 0}}
    - {complete: b, result: {type: userTask, denied: false}}
    - answered: request
    - records: {USER_TASK COMPLETED: {action: admit, variables: {pulse: 72}}}
    - variables: {p: {bed: 1, pulse: 72, note: null}}

- rule: A denied completion discards its variables and corrections, and the next one runs all listeners again.
  model: *closing
  steps:
    - create: p
    - *report
    - {complete: a, result: {type: userTask, denied: true, corrections: {priority: 1}}, status: 400}
    - &correct {complete: a, result: {type: userTask, corrections: {assignee: max, candidateUsers: [eve],
        candidateGroups: [night], dueDate: *day, followUpDate: *day, priority: 90}}}
    - {complete: b, result: *deny}
    - {answered: request, status: 409, answer: ~busy}
    - records:
        USER_TASK COMPLETION_DENIED: &untouched {assignee: '', candidateUsersList: [], candidateGroupsList: [],
          dueDate: '', followUpDate: '', priority: 50, changedAttributes: []}
    - *complete
    - {activate: a, answer: {jobs: [{variables: {}}]}}
    - complete: a
    - complete: b
    - records: {USER_TASK COMPLETED: *untouched}
    - variables: {p: {}}

- rule: A correction lists the attributes that it changes, and the final record those that differ from before.
  model: *closing
  steps:
    - create: p
    - *complete
    - *correct
    - {activate: b, answer: {jobs: [{userTask: {assignee: max, priority: 90, candidateGroups: [night]}}]}}
    - {complete: b, result: {type: userTask, corrections: {assignee: max, dueDate: '', priority: 50}}}
    - records:
        USER_TASK CORRECTED: [{action: complete, assignee: max}, {changedAttributes: [dueDate, priority]}]
        USER_TASK COMPLETED: {assignee: max, dueDate: '', followUpDate: *day,
          changedAttributes: [assignee, candidateGroupsList, candidateUsersList, followUpDate]}

- rule: A correction that changes nothing has no record.
  model: *closing
  steps:
    - create: p
    - *complete
    - {complete: a, result: {type: userTask, corrections: {priority: 50}}}
    - complete: b
    - count: {USER_TASK CORRECTED: 0}

- rule: A listener without retries is an incident, after which the change continues.
  model: *closing
  steps:
    - create: p
    - *report
    - {fail: a, retries: 1}
    - complete: a
    - {fail: b, retries: 0}
    - incidents: [triage TASK_LISTENER_NO_RETRIES]
    - {patch: jobs/$job:b, changeset: {retries: 1}}
    - resolve: triage
    - complete: b
    - variables: {p: {pulse: 72, note: null}}

- rule: Claims and removals of the assignee run the assigning listeners, and a denial keeps the assignee.
  model: &assigning |
    start -> triage
    triage: user taskListener:assigning=a taskListener:assigning=b
  steps:
    - create: p
    - &claim {post: user-tasks/$task:triage/assignment, assignee: ida, allowOverride: false, action: take,
        background: true}
    - {complete: a, result: {type: userTask, corrections: {priority: 9, assignee: max}}}
    - records: {JOB CREATED b: {customHeaders: {'io.camunda.zeebe:changedAttributes': '["assignee","priority"]'}}}
    - complete: b
    - {delete: user-tasks/$task:triage/assignee, background: true}
    - {activate: a, answer: {jobs: [{userTask: {action: unassign, assignee: null, changedAttributes: [assignee]}}]}}
    - {complete: a, result: *deny}
    - records:
        USER_TASK ASSIGNED: [{assignee: max, action: take, priority: 9}]
        USER_TASK ASSIGNMENT_DENIED: {assignee: max, priority: 9}
    - jobs: []

- rule: A cancellation discards a pending change, with its listener and incident.
  model: *assigning
  steps:
    - create: p
    - *claim
    - complete: a
    - {fail: b, retries: 0}
    - cancel: p
    - records: {USER_TASK CANCELING: *untouched, USER_TASK CANCELED: *untouched}
    - count: {JOB CANCELED b: 1, INCIDENT RESOLVED: 1, p TERMINATED: 1}

- rule: An update takes effect after its listeners, unless one denies it.
  model: &updating |
    start -> triage
    triage: user taskListener:updating=a taskListener:updating=b
  steps:
    - create: p
    - &update {patch: user-tasks/$task:triage, changeset: {priority: 9, candidateUsers: []}, background: true}
    - {activate: a, answer: {jobs: [{userTask: {priority: 9, changedAttributes: [priority]}}]}}
    - {complete: a, result: *deny}
    - *update
    - complete: a
    - {complete: b, result: {type: userTask, corrections: {assignee: max}}}
    - records:
        USER_TASK UPDATE_DENIED: *untouched
        USER_TASK UPDATED: [{priority: 9, assignee: max, action: update, changedAttributes: [assignee, priority]}]

- rule: Variables for a task are an update, which its listeners see and can deny.
  model: *updating
  steps:
    - {create: p, variables: {bed: 1, pulse: 0}}
    - {set: triage, variables: {pulse: 72}, background: true, as: request}
    - {activate: a, answer: {jobs: [{variables: {bed: 1, pulse: 72}, userTask: {changedAttributes: [variables]}}]}}
    - {complete: a, result: *deny}
    - {answered: request, status: 409}
    - order: [VARIABLE_DOCUMENT UPDATING, USER_TASK UPDATING, USER_TASK UPDATE_DENIED, VARIABLE_DOCUMENT UPDATE_DENIED]
    - {set: triage, variables: {bed: 2}, background: true}
    - {complete: a, result: {type: userTask, corrections: {priority: 9}}}
    - complete: b
    - records: {USER_TASK UPDATED: {variables: {bed: 2}, changedAttributes: [priority, variables]}}
    - {set: triage, variables: {bed: 3}, local: true, background: true}
    - complete: a
    - complete: b
    - variables: {p: {bed: 2, pulse: 0}, triage: {bed: 3}}

- rule: Canceling listeners delay a boundary event, and can correct but not deny.
  model: &leaving |
    start -> triage
    triage: user taskListener:canceling=a taskListener:canceling=b
    gone: boundary on=triage signal=gone
  steps:
    - create: p
    - {signal: gone, variables: {door: 2}}
    - {complete: a, result: *deny, status: 400}
    - *correct
    - complete: b
    - records: {USER_TASK CANCELED: {assignee: max, priority: 90}}
    - order: [USER_TASK CANCELING, JOB COMPLETED b, USER_TASK CANCELED, triage TERMINATED, gone COMPLETED]
    - variables: {p: {door: 2}}

- rule: A listener of a suspended instance cannot be completed.
  model: *intake
  steps: [{create: p}, &suspend {post: process-instances/$element:p/suspension}, {complete: file, status: 409}]

- rule: The canceling listeners of a cancelled instance run, time out and are retried despite its suspension.
  model: *leaving
  steps:
    - create: p
    - *suspend
    - cancel: p
    - &offered {activate: a, answer: {jobs: [{type: a}]}}
    - clock: 2m
    - *offered
    - {fail: a, retries: 1, retryBackOff: 5000}
    - clock: 1m
    - *offered
    - {fail: a, retries: 0}
    - {patch: jobs/$job:a, changeset: {retries: 1}}
    - resolve: triage
    - *offered
    - complete: a
    - complete: b
    - active: []

- rule: The canceling listener of an interrupted task is offered during a suspension.
  model: *leaving
  steps: [{create: p}, {signal: gone}, *suspend, *offered]

- rule: A global listener needs a new id, a type and valid events, and has defaults for the rest.
  steps:
    - {post: global-task-listeners, type: log, eventTypes: [all], status: 400}
    - {post: global-task-listeners, id: log, eventTypes: [all], status: 400}
    - {post: global-task-listeners, id: log, type: log, status: 400}
    - {post: global-task-listeners, id: log, type: log, eventTypes: [end], status: 400}
    - &log {post: global-task-listeners, id: log, type: log, eventTypes: [creating, canceling]}
    - {post: global-task-listeners, id: log, type: log, eventTypes: [all], status: 409}
    - records:
        GLOBAL_LISTENER CREATED: [{id: log, retries: 3, afterNonGlobal: false, priority: 50, source: API,
          listenerType: USER_TASK, eventTypes: [creating, canceling]}]

- rule: Global listeners run by priority, before or after those of the model.
  model: *intake
  steps:
    - *log
    - {post: global-task-listeners, id: z, type: first, eventTypes: [creating], priority: 60, retries: 8}
    - {post: global-task-listeners, id: a, type: last, eventTypes: [creating], afterNonGlobal: true}
    - create: p
    - complete: first
    - complete: log
    - complete: file
    - complete: last
    - cancel: p
    - jobs: [log]
    - complete: log
    - records: {JOB CREATED first: {retries: 8}}
    - active: []

- rule: An update of a global listener replaces all its attributes.
  steps:
    - {put: global-task-listeners/log, type: log, eventTypes: [all], status: 404}
    - {post: global-task-listeners, id: log, type: log, eventTypes: [all], retries: 8, afterNonGlobal: true}
    - {put: global-task-listeners/log, type: log, eventTypes: [updating, end], status: 400}
    - {put: global-task-listeners/log, type: trace, eventTypes: [updating]}
    - records: {GLOBAL_LISTENER UPDATED: {type: trace, retries: 3, afterNonGlobal: false, eventTypes: [updating]}}
    - delete: global-task-listeners/log
    - {delete: global-task-listeners/log, status: 404}

- rule: A completion lists its variables as a changed attribute.
  model: *closing
  steps: [{create: p}, *report, {complete: a}, {complete: b},
    {records: {USER_TASK COMPLETED: {changedAttributes: [variables]}}}]

- rule: The resolution of a listener's invalid type repeats the listeners before it.
  model: |
    start -> triage
    triage: user taskListener:creating=a taskListener:creating==next
  steps:
    - create: p
    - complete: a
    - incidents: [triage EXTRACT_VALUE_ERROR]
    - {set: p, variables: {next: b}}
    - resolve: triage
    - jobs: [a]

- rule: A change keeps its values through the incident of a listener's type.
  model: |
    start -> triage
    triage: user taskListener:assigning==x taskListener:updating==y taskListener:canceling==z
    gone: boundary on=triage signal=gone
  steps:
    - create: p
    - *claim
    - {set: p, variables: {x: a}}
    - resolve: triage
    - {activate: a, answer: {jobs: [{userTask: {assignee: ida, action: take, changedAttributes: [assignee]}}]}}
    - complete: a
    - {set: triage, variables: {bed: 3}, local: true, background: true}
    - {set: p, variables: {y: b}}
    - resolve: triage
    - complete: b
    - variables: {triage: {bed: 3}}
    - signal: gone
    - {set: p, variables: {z: c}}
    - resolve: triage
    - complete: c
    - order: [USER_TASK CANCELED, gone COMPLETED]

- rule: A creating listener can supply an assignee, for which no assigning listener runs.
  model: &ward |
    start -> round
    round: user assignmentDefinition.assignee==doctor taskListener:creating=roster taskListener:assigning=page
  steps:
    - {create: p, variables: {doctor: ''}}
    - {complete: roster, result: &max {type: userTask, corrections: {assignee: max}}}
    - records: {USER_TASK CREATED: {assignee: max, action: '', changedAttributes: [assignee]}}
    - count: {USER_TASK ASSIGNING: 0, JOB CREATED page: 0}

- rule: A creating listener can correct everything but the model's assignee.
  model: *ward
  steps:
    - {create: p, variables: {doctor: ida}}
    - {complete: roster, result: *max, status: 400}
    - {complete: roster, result: {type: userTask, corrections: {priority: 7}}}
    - {complete: page, result: *max}
    - records:
        USER_TASK CREATED: {assignee: '', priority: 7, changedAttributes: [priority]}
        USER_TASK ASSIGNED: {assignee: max, priority: 7, changedAttributes: [assignee]}

- rule: An interruption rejects the request that waits for a listener, and discards its variables.
  model: &chart |
    start -> round
    round: user header:ward=3 taskListener:updating=check taskListener:completing=sign taskListener:canceling=tell
    left: boundary on=round signal=left
  steps:
    - create: p
    - {set: round, variables: {dose: 2}, background: true, as: update}
    - create: p
    - {post: user-tasks/$task:round/completion, variables: {dose: 3}, background: true, as: completion}
    - signal: left
    - {answered: update, status: 409}
    - {answered: completion, status: 409}
    - complete: tell
    - complete: tell
    - count: {VARIABLE CREATED: 0, JOB CANCELED: 2, p COMPLETED: 2}

- rule: An update by variables has no action.
  model: *chart
  steps:
    - create: p
    - {set: round, variables: {dose: 2}, background: true}
    - {complete: check, result: *max}
    - records: {USER_TASK CORRECTED: {action: '', assignee: max}}

- rule: An update that changes nothing runs the listeners, and a cancellation does not inherit its action.
  model: *chart
  steps:
    - create: p
    - {patch: user-tasks/$task:round, action: nudge, background: true}
    - complete: check
    - cancel: p
    - {complete: tell, result: *max}
    - records: {USER_TASK UPDATED: {action: nudge, changedAttributes: []}, USER_TASK CORRECTED: {action: ''}}

- rule: A change keeps the global listeners with which it began, and they have the task's headers.
  model: *chart
  steps:
    - create: p
    - {post: global-task-listeners, id: old, type: old, eventTypes: [all], afterNonGlobal: true}
    - {patch: user-tasks/$task:round, action: nudge, background: true}
    - delete: global-task-listeners/old
    - {post: global-task-listeners, id: new, type: new, eventTypes: [all]}
    - complete: check
    - complete: old
    - records: {JOB CREATED old: {customHeaders: {ward: '3'}}, USER_TASK UPDATED: {action: nudge}}
    - cancel: p
    - jobs: [new]

- rule: An assigning listener can clear the new assignee, which then is no change.
  model: *ward
  steps:
    - {create: p, variables: {doctor: ''}}
    - complete: roster
    - {post: user-tasks/$task:round/assignment, assignee: ida, background: true}
    - {complete: page, result: {type: userTask, corrections: {assignee: '', priority: 7}}}
    - records: {USER_TASK ASSIGNED: {assignee: '', changedAttributes: [priority]}}

- rule: Only the record of a denial has its reason.
  model: &loan |
    start -> lend
    lend: user taskListener:assigning=vet taskListener:updating=note taskListener:completing=stamp
  steps:
    - create: p
    - &lend-assign {post: user-tasks/$task:lend/assignment, assignee: uma, background: true}
    - {complete: vet, result: &overdue {type: userTask, denied: true, deniedReason: overdue}}
    - &lend-update {patch: user-tasks/$task:lend, changeset: {priority: 4}, background: true}
    - {complete: note, result: *overdue}
    - &lend-complete {post: user-tasks/$task:lend/completion, background: true}
    - {complete: stamp, result: *overdue}
    - *lend-complete
    - complete: stamp
    - records:
        USER_TASK *: [&no-reason {deniedReason: ''}, *no-reason, *no-reason, &reason {deniedReason: overdue},
          *no-reason, *reason, *no-reason, *reason, *no-reason, *no-reason]

- rule: The records of a request enclose a denied change and an accepted one.
  model: *loan
  steps:
    - create: p
    - &lend-set {set: lend, variables: {weeks: 2}, operationReference: 31, background: true}
    - {complete: note, result: *overdue}
    - *lend-set
    - complete: note
    - order: [ASYNC_REQUEST RECEIVED, VARIABLE_DOCUMENT UPDATING, USER_TASK UPDATING, USER_TASK UPDATE_DENIED,
        VARIABLE_DOCUMENT UPDATE_DENIED, ASYNC_REQUEST PROCESSED, ASYNC_REQUEST RECEIVED, USER_TASK UPDATED,
        VARIABLE_DOCUMENT UPDATED, ASYNC_REQUEST PROCESSED]

- rule: The denial of variables has the operation reference of their request.
  model: *loan
  steps: [{create: p}, *lend-set, {complete: note, result: *overdue},
    {records: {VARIABLE_DOCUMENT UPDATE_DENIED: {operationReference: 31}}}]

- rule: A listener's result is a command of its task.
  model: *loan
  steps:
    - create: p
    - *lend-assign
    - {complete: vet, result: *overdue}
    - *lend-assign
    - complete: vet
    - order: ['>USER_TASK DENY_TASK_LISTENER', USER_TASK ASSIGNMENT_DENIED, '>USER_TASK COMPLETE_TASK_LISTENER']

- rule: The assignment of the model has no action in its records.
  model: |
    start -> lend
    lend: user assignmentDefinition.assignee=uma taskListener:assigning=vet
  steps: [{create: p}, {complete: vet}, {records: {USER_TASK ASSIGNED: {assignee: uma, action: ''}}}]

- rule: After an invalid type, the assignment of the model, an update and a cancellation repeat their listeners.
  model: |
    start -> lend
    lend: user assignmentDefinition.assignee=uma taskListener:assigning=vet taskListener:assigning==x
    start -> ask
    ask: user taskListener:updating=note taskListener:updating==y taskListener:canceling=ring taskListener:canceling==z
    lost: boundary on=ask signal=lost
  steps:
    - create: p
    - complete: vet
    - {patch: user-tasks/$task:ask, changeset: {priority: 4, candidateUsers: [uma]}, action: rush, background: true}
    - complete: note
    - {set: p, variables: {x: mail, y: print}}
    - resolve: lend
    - resolve: ask
    - complete: vet
    - complete: mail
    - {activate: note, answer: &rushed {jobs: [{userTask: {action: rush, priority: 4, candidateUsers: [uma],
        changedAttributes: [candidateUsersList, priority]}}]}}
    - complete: note
    - {activate: print, answer: *rushed}
    - complete: print
    - signal: lost
    - complete: ring
    - {set: p, variables: {z: bill}}
    - resolve: ask
    - complete: ring
    - complete: bill
    - records: {USER_TASK ASSIGNED: {assignee: uma}, USER_TASK CANCELED: {action: '', priority: 4}}
    - active: [p, lend]

- rule: The type of a listener does not see the pending variables, and an empty type is an incident.
  model: |
    start -> lend
    lend: user taskListener:completing==desk taskListener:completing==shelf
  steps:
    - {create: p, variables: {desk: front, shelf: ''}}
    - {post: user-tasks/$task:lend/completion, variables: {desk: back, shelf: top}, background: true}
    - complete: front
    - incidents: [lend EXTRACT_VALUE_ERROR]

- rule: Global listeners of one priority run once each in the order of their ids, but not for a job-based task.
  model: |
    start -> fetch -> lend
    fetch: userTask
    lend: user
  steps:
    - {post: global-task-listeners, id: n9, type: count, eventTypes: [creating, all]}
    - {post: global-task-listeners, id: n10, type: weigh, eventTypes: [creating, creating]}
    - create: p
    - jobs: ['io.camunda.zeebe:userTask']
    - complete: fetch
    - complete: weigh
    - complete: count
    - jobs: []
    - *lend-set
    - jobs: [count]

- rule: The type of a global listener is never an expression.
  model: *loan
  steps:
    - {post: global-task-listeners, id: n, type: =desk, eventTypes: [creating]}
    - {create: p, variables: {desk: front}}
    - jobs: [=desk]

- rule: A listener's job has the tags and business id of its instance, but not the job priority of its process.
  model: |
    p: process jobPriorityDefinition.priority=7
      start -> lend
      start -> fetch
      lend: user taskListener:creating=note
  steps:
    - {create: p, tags: [rare], businessId: card-4}
    - records:
        JOB CREATED fetch: {priority: 7}
        JOB CREATED note: {tags: [rare], businessId: card-4, elementType: USER_TASK, priority: 0}

- rule: A listener sees the assignee as a client gave it, even a blank one.
  model: *loan
  steps:
    - create: p
    - *lend-assign
    - {complete: vet, result: {type: userTask, corrections: {assignee: ' '}}}
    - *lend-complete
    - {activate: stamp, answer: {jobs: [{userTask: {assignee: "~ "}}]}}

- rule: The deletion of a global listener needs its own permission.
  settings:
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - {post: users, username: uma, password: uma-password, name: Uma, email: uma@example.org}
    - {post: authorizations, ownerType: USER, ownerId: uma, resourceType: GLOBAL_LISTENER, resourceId: '*',
        permissionTypes: [CREATE_TASK_LISTENER, UPDATE_TASK_LISTENER], as: grant}
    - {post: global-task-listeners, id: n, type: count, eventTypes: [all], user: uma}
    - {delete: global-task-listeners/n, user: uma, status: 403}
    - {put: authorizations/$answer:grant.authorizationKey, ownerType: USER, ownerId: uma, resourceId: '*',
        resourceType: GLOBAL_LISTENER, permissionTypes: [DELETE_TASK_LISTENER]}
    - {delete: global-task-listeners/n, user: uma}

- rule: A listener's headers have the priority 0, and the action of the model's assignment.
  differs: Zeebe omits the former (source only), and in most development versions the latter.
  model: |
    start -> lend
    lend: user priorityDefinition.priority=0 assignmentDefinition.assignee=uma taskListener:assigning=vet
  steps:
    - create: p
    - records:
        JOB CREATED vet: {customHeaders: {exactly: {'io.camunda.zeebe:assignee': uma,
          'io.camunda.zeebe:action': assign, 'io.camunda.zeebe:priority': "0",
          'io.camunda.zeebe:changedAttributes': '["assignee"]', 'io.camunda.zeebe:userTaskKey': $task:lend}}}

- rule: The listeners of a claim and of an update have the headers of their task.
  model: "start -> vet\nvet: user header:floor=third taskListener:assigning=greet taskListener:updating=note"
  steps:
    - create: p
    - {post: user-tasks/$task:vet/assignment, assignee: uma, allowOverride: false, as: claim, background: true}
    - {activate: greet, answer: {jobs: [{customHeaders: {floor: third}}]}}
    - complete: greet
    - answered: claim
    - {patch: user-tasks/$task:vet, changeset: {priority: 7}, as: update, background: true}
    - {activate: note, answer: {jobs: [{customHeaders: {floor: third}}]}}
    - complete: note
    - answered: update
