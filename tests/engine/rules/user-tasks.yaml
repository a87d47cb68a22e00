- rule: A user task has the attributes of its model, and is assigned after its creation.
  model: &permit |
    start -> review -> end
    review: user header:desk=4 priorityDefinition.priority=70 formDefinition.externalReference=permits/new
      <zeebe:assignmentDefinition assignee="90071992547409931" candidateGroups=" roads , parks" candidateUsers="ida"/>
      <zeebe:taskSchedule dueDate="2031-03-01T10:00:07+01:00" followUpDate="2031-02-01T10:00+01:00"/>
  steps:
    - create: p
    - records:
        USER_TASK CREATED: {userTaskKey: $task:review, elementInstanceKey: $element:review, bpmnProcessId: p,
          processDefinitionKey: $definition:p, processDefinitionVersion: 1, customHeaders: {desk: '4'}, formKey: -1,
          externalFormReference: permits/new, candidateGroupsList: [roads, parks], candidateUsersList: [ida],
          dueDate: '2031-03-01T10:00:07+01:00', followUpDate: '2031-02-01T10:00+01:00', priority: 70,
          creationTimestamp: '$time:2031-01-06T00:00:00Z', rootProcessInstanceKey: $element:p}
        USER_TASK *:
          - {intent: CREATING, assignee: &clerk '90071992547409931', changedAttributes: []}
          - {intent: CREATED, assignee: '', changedAttributes: []}
          - {intent: ASSIGNING, assignee: *clerk, changedAttributes: [assignee]}
          - {intent: ASSIGNED, assignee: *clerk, changedAttributes: [assignee]}

- rule: Expressions supply the attributes of both kinds of user task, and empty results set nothing.
  model: |
    start -> review
    start -> stamp
    review: user taskSchedule.dueDate==due taskSchedule.followUpDate==next formDefinition.externalReference==page
      <zeebe:assignmentDefinition assignee="=who" candidateGroups="=teams" candidateUsers="=teams"/>
    stamp: userTask taskSchedule.dueDate==due taskSchedule.followUpDate==next
      <zeebe:assignmentDefinition assignee="=who" candidateGroups="=teams" candidateUsers="ida, max"/>
  steps:
    - {create: p, variables: {who: ida, teams: [roads], due: &day '2031-03-01T10:00:07Z', next: *day, page: a}}
    - records:
        USER_TASK ASSIGNED: {assignee: ida, candidateGroupsList: [roads], candidateUsersList: [roads], dueDate: *day,
          followUpDate: *day, externalFormReference: a, priority: 50}
        JOB CREATED:
          type: io.camunda.zeebe:userTask
          retries: 1
          customHeaders:
            exactly:
              <<: &candidates
                io.camunda.zeebe:candidateGroups: '["roads"]'
                io.camunda.zeebe:candidateUsers: '["ida","max"]'
              io.camunda.zeebe:assignee: ida
              io.camunda.zeebe:dueDate: *day
              io.camunda.zeebe:followUpDate: *day
    - {create: p, variables: {who: '', teams: [roads], due: '', next: null, page: a}}
    - records:
        USER_TASK *: {intent: CREATED, assignee: '', dueDate: '', followUpDate: ''}
        JOB CREATED: {customHeaders: {exactly: *candidates}}

- rule: Empty attributes count as absent, and a job has the key of an embedded form.
  model: |
    start -> stamp
    <zeebe:userTaskForm id="sheet">{}</zeebe:userTaskForm>
    stamp: userTask header:desk=4 formDefinition.formKey=camunda-forms:bpmn:sheet in:a==1 out:b==a
      <zeebe:assignmentDefinition assignee="" candidateGroups="" candidateUsers=""/>
      <zeebe:taskSchedule dueDate="" followUpDate=""/>
  steps:
    - create: p
    - records:
        JOB CREATED: {customHeaders: {exactly: {desk: '4', 'io.camunda.zeebe:formKey': 'camunda-forms:bpmn:sheet'}}}
    - complete: stamp
    - variables: {p: {b: 1}}

- rule: A task with an external form ignores an embedded one.
  model: |
    start -> review
    review: user formDefinition.formKey=sheet formDefinition.externalReference=page
  steps: [{create: p}, {records: {USER_TASK CREATED: {formKey: -1, externalFormReference: page}}}]

- rule: A missing form is an incident, which ends with a cancellation or after the form's deployment.
  model: |
    start -> review
    start -> stamp
    review: user formDefinition.formId=sheet
    stamp: userTask formDefinition.formId=sheet
  steps:
    - create: p
    - cancel: p
    - create: p
    - incidents: [review FORM_NOT_FOUND, stamp FORM_NOT_FOUND]
    - deploy: {sheet.form: '{"id": "sheet", "components": []}'}
    - resolve: review
    - resolve: stamp
    - records:
        USER_TASK CREATED: [{formKey: $form:sheet}]
        JOB CREATED: [{customHeaders: {'io.camunda.zeebe:formKey': $form:sheet}}]

- rule: An assignment replaces the assignee, and a claim succeeds only for a free task or its assignee.
  model: &plain |
    start -> review -> end
    review: user
  steps:
    - create: p
    - &claim {post: user-tasks/$task:review/assignment, assignee: ida, allowOverride: false}
    - {post: user-tasks/$task:review/assignment, assignee: ida, allowOverride: false, action: insist}
    - &rival {post: user-tasks/$task:review/assignment, assignee: max, allowOverride: false, status: 409}
    - {post: user-tasks/$task:review/assignment, assignee: max}
    - delete: user-tasks/$task:review/assignee
    - records:
        USER_TASK ASSIGNED: [{assignee: ida}, {action: insist}, {assignee: max, action: assign},
          {assignee: '', action: unassign}]

- rule: The rejection of a claim names the root instance of the task.
  model: *plain
  steps: [{create: p}, *claim, *rival, {records: {'!USER_TASK CLAIM': {rootProcessInstanceKey: $element:p}}}]

- rule: An update changes the given attributes, and lists those whose values differ.
  model: *permit
  steps:
    - create: p
    - {patch: user-tasks/$task:review, changeset: {candidateGroups: [water], candidateUsers: [ida], priority: 70}}
    - {patch: user-tasks/$task:review, action: nudge}
    - {patch: user-tasks/$task:review, changeset: {candidateUsers: [], dueDate: '', followUpDate: '', priority: 5}}
    - records:
        USER_TASK UPDATING: &updates
          - {action: update, changedAttributes: [candidateGroupsList], dueDate: '2031-03-01T10:00:07+01:00'}
          - {action: nudge, changedAttributes: [], candidateGroupsList: [water]}
          - {changedAttributes: [candidateUsersList, dueDate, followUpDate, priority], candidateUsersList: [],
            dueDate: '', followUpDate: '', priority: 5, assignee: *clerk}
        USER_TASK UPDATED: *updates

- rule: A completion has an action and variables, and afterwards the task is unknown.
  model: *plain
  steps:
    - create: p
    - {post: user-tasks/$task:review/completion, variables: 3, status: 400}
    - {post: user-tasks/$task:review/completion, variables: null}
    - create: p
    - {post: user-tasks/$task:review/completion, variables: {granted: true}, action: grant}
    - records:
        USER_TASK COMPLETING: &ends [{action: complete, variables: {}}, {action: grant, variables: {granted: true}}]
        USER_TASK COMPLETED: *ends
    - order: [USER_TASK COMPLETED, review COMPLETING, review COMPLETED, p COMPLETED]
    - {post: user-tasks/$task:review/completion, status: 404}
    - {post: user-tasks/$task:review/assignment, assignee: ida, status: 404}
    - {post: user-tasks/$task:review/assignment, assignee: ida, allowOverride: false, status: 404}
    - {patch: user-tasks/$task:review, action: nudge, status: 404}

- rule: The task of a suspended instance refuses all changes, but is cancelled with it.
  model: *plain
  steps:
    - create: p
    - post: process-instances/$element:p/suspension
    - {post: user-tasks/$task:review/completion, status: 409}
    - {post: user-tasks/$task:review/assignment, assignee: ida, status: 409}
    - *rival
    - {patch: user-tasks/$task:review, action: nudge, status: 409}
    - cancel: p
    - order: [USER_TASK CANCELING, USER_TASK CANCELED, p TERMINATED]

- rule: A claim begins with a record of its own kind.
  model: *plain
  steps: [{create: p}, *claim, {order: [USER_TASK CLAIMING, USER_TASK ASSIGNED]}]

- rule: A change without listeners is enclosed in the records of its request.
  model: *plain
  steps: [{create: p}, *claim, {order: [ASYNC_REQUEST RECEIVED, USER_TASK ASSIGNED, ASYNC_REQUEST PROCESSED]}]

- rule: Elements and tasks have the tenant of their process, and the task is unknown to the users of others.
  settings: &tenants
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - &town {post: tenants, tenantId: town, name: Town}
    - put: tenants/town/users/admin
    - &ida {post: users, username: ida, password: ida-password, name: Ida, email: ida@example.org}
    - put: roles/admin/users/ida
    - {deploy: *plain, tenantId: town}
    - &create {create: p, tenantId: town}
    - {post: user-tasks/$task:review/assignment, assignee: ida, user: ida, status: 404}
    - {patch: user-tasks/$task:review, action: nudge, user: ida, status: 404}
    - {post: user-tasks/$task:review/completion, user: ida, status: 404}
    - post: user-tasks/$task:review/completion
    - records: {USER_TASK COMPLETED: {tenantId: town}, review COMPLETED: {tenantId: town}}

- rule: A claim needs a permission for the task, for its candidates or for its process.
  settings: *tenants
  steps:
    - *town
    - *ida
    - put: tenants/town/users/admin
    - put: tenants/town/users/ida
    - {deploy: *plain, tenantId: town}
    - *create
    - {post: authorizations, ownerType: USER, ownerId: ida, resourceType: USER_TASK, permissionTypes: [CLAIM],
        resourcePropertyName: candidateUsers}
    - &refused {post: user-tasks/$task:review/assignment, assignee: ida, allowOverride: false, user: ida, status: 403}
    - {patch: user-tasks/$task:review, changeset: {candidateUsers: [max, ida]}}
    - &allowed {post: user-tasks/$task:review/assignment, assignee: ida, allowOverride: false, user: ida}
    - *create
    - {post: authorizations, ownerType: USER, ownerId: ida, resourceType: USER_TASK, permissionTypes: [UPDATE],
        resourceId: $task:review}
    - *allowed
    - *create
    - *refused
    - {post: authorizations, ownerType: USER, ownerId: ida, resourceType: PROCESS_DEFINITION, resourceId: p,
        permissionTypes: [CLAIM_USER_TASK]}
    - *allowed
    - {post: user-tasks/$task:review/completion, user: ida, status: 403}

- rule: A blank assignee counts as absent.
  model: |
    start -> stamp
    stamp: userTask assignmentDefinition.assignee=' '
  steps: [{create: p}, {records: {JOB CREATED: {customHeaders: {}}}}]

- rule: The binding selects the version of a form.
  model:
    visa.form: '{"id": "visa", "versionTag": "short", "components": []}'
    p.bpmn: |
      start -> a
      start -> b
      start -> c
      a: user formDefinition.formId=visa
      b: user formDefinition.formId=visa formDefinition.bindingType=deployment
      c: user formDefinition.formId=visa formDefinition.bindingType=versionTag formDefinition.versionTag=short
  steps:
    - deploy: {visa.form: '{"id": "visa", "versionTag": "short", "components": [], "type": "default"}'}
    - &untagged {deploy: {visa.form: '{"id": "visa", "components": []}'}}
    - create: p
    - records:
        USER_TASK CREATED a: {formKey: $form:visa#3}
        USER_TASK CREATED b: {formKey: $form:visa#1}
        USER_TASK CREATED c: {formKey: $form:visa#2}

- rule: A form that is not in the bound deployment, or lacks the bound tag, is an incident.
  model: |
    start -> b
    start -> c
    b: user formDefinition.formId==sheet formDefinition.bindingType=deployment
    c: userTask formDefinition.formId=visa formDefinition.bindingType=versionTag formDefinition.versionTag=short
  steps: [*untagged, {create: p, variables: {sheet: visa}}, {incidents: [b FORM_NOT_FOUND, c FORM_NOT_FOUND]}]

- rule: A task has the tags of its instance, and a priority outside 0 to 100 is an incident.
  model: |
    start -> vet
    vet: user priorityDefinition.priority==days*20
  steps:
    - {create: p, variables: {days: 5}, tags: [express]}
    - {create: p, variables: {days: 6}}
    - {create: p, variables: {days: -1}}
    - records: {USER_TASK CREATED: [{priority: 100, tags: [express], businessId: ''}]}
    - incidents: [vet EXTRACT_VALUE_ERROR, vet EXTRACT_VALUE_ERROR]

- rule: Variables for a task without listeners are an update of the task too.
  model: &consulate |
    start -> vet
    vet: user assignmentDefinition.assignee=ida assignmentDefinition.candidateGroups=desk
  steps:
    - create: p
    - {set: vet, variables: {fee: 1}, local: true}
    - {set: vet, variables: {paid: true}}
    - order: [VARIABLE_DOCUMENT UPDATING, USER_TASK UPDATING, USER_TASK UPDATED, VARIABLE_DOCUMENT UPDATED]
    - records: {USER_TASK UPDATED: [&changed {changedAttributes: [variables]}, *changed]}
    - variables: {vet: {fee: 1}, p: {paid: true}}

- rule: An assignment to the present assignee is recorded without a changed attribute.
  model: *consulate
  steps:
    - create: p
    - {post: user-tasks/$task:vet/assignment, assignee: ida}
    - records: {USER_TASK ASSIGNING: &same {action: assign, changedAttributes: []}, USER_TASK ASSIGNED: *same}

- rule: The permission to claim lets users return their own tasks, but not those of others.
  settings: &secured
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - &port {post: tenants, tenantId: port, name: Port}
    - &ida4 {post: users, username: ida, password: ida-password, name: Ida, email: ida@example.org}
    - put: tenants/port/users/admin
    - put: tenants/port/users/ida
    - {deploy: *consulate, tenantId: port}
    - &apply {create: p, tenantId: port}
    - &kept {delete: user-tasks/$task:vet/assignee, user: ida, status: 403}
    - {post: authorizations, ownerType: USER, ownerId: ida, resourceType: USER_TASK, permissionTypes: [CLAIM],
        resourcePropertyName: assignee}
    - {post: user-tasks/$task:vet/assignment, assignee: max, user: ida, status: 403}
    - {delete: user-tasks/$task:vet/assignee, user: ida}
    - {post: user-tasks/$task:vet/assignment, assignee: max}
    - *kept

- rule: The permission to claim the tasks of a process lets users return their own.
  settings: *secured
  steps:
    - *port
    - *ida4
    - put: tenants/port/users/admin
    - put: tenants/port/users/ida
    - {deploy: *consulate, tenantId: port}
    - *apply
    - {post: authorizations, ownerType: USER, ownerId: ida, resourceType: PROCESS_DEFINITION, resourceId: p,
        permissionTypes: [CLAIM_USER_TASK]}
    - {delete: user-tasks/$task:vet/assignee, user: ida}
    - records: {USER_TASK ASSIGNED vet: {assignee: ''}}

- rule: The permission to update a task includes its assignment and completion, and that to complete nothing else.
  settings: *secured
  steps:
    - *port
    - *ida4
    - put: tenants/port/users/admin
    - put: tenants/port/users/ida
    - {deploy: *consulate, tenantId: port}
    - *apply
    - {post: authorizations, ownerType: USER, ownerId: ida, resourceType: USER_TASK, permissionTypes: [COMPLETE],
        resourcePropertyName: assignee}
    - *kept
    - &finish {post: user-tasks/$task:vet/completion, user: ida}
    - *apply
    - {post: authorizations, ownerType: USER, ownerId: ida, resourceType: USER_TASK, permissionTypes: [UPDATE],
        resourcePropertyName: candidateGroups}
    - *kept
    - {post: groups, groupId: desk, name: Front desk}
    - put: groups/desk/users/ida
    - {post: user-tasks/$task:vet/assignment, assignee: max, user: ida}
    - *finish

- rule: The permission to claim as a candidate does not let users return a task.
  settings: *secured
  steps:
    - *port
    - *ida4
    - put: tenants/port/users/admin
    - put: tenants/port/users/ida
    - &desk {post: groups, groupId: desk, name: Reception}
    - put: groups/desk/users/ida
    - {deploy: *consulate, tenantId: port}
    - *apply
    - {post: authorizations, ownerType: USER, ownerId: ida, resourceType: USER_TASK, permissionTypes: [CLAIM],
        resourcePropertyName: candidateGroups}
    - *kept

- rule: A candidate group that is no group's id but one group's name becomes that group's id.
  model: &named |
    start -> vet
    vet: user assignmentDefinition.candidateGroups=Reception,vault,guests
  steps:
    - *desk
    - {post: groups, groupId: vault, name: Archive}
    - {post: groups, groupId: cellar, name: vault}
    - create: p
    - &resolved {records: {USER_TASK CREATED: [{candidateGroupsList: [desk, vault, guests]}]}}

- rule: A candidate group that is the name of two groups is an incident.
  model: *named
  steps:
    - *desk
    - {post: groups, groupId: lobby, name: Reception}
    - create: p
    - incidents: [vet EXTRACT_VALUE_ERROR]
    - delete: groups/lobby
    - resolve: vet
    - *resolved

- rule: An assignee that consists of digits is a text.
  model: "start -> vet\nvet: user assignmentDefinition.assignee=90071992547409931"
  steps: [{create: p}, {records: {USER_TASK ASSIGNED: {assignee: '90071992547409931'}}}]

- rule: A date of the model keeps its spelling.
  differs: Zeebe normalises it (source only). The instant is the same.
  model: |
    start -> prune
    prune: user taskSchedule.dueDate=2031-02-03T08:15:00+00:00 taskSchedule.followUpDate=2031-02-04T08:15:01.5Z
  steps:
    - create: p
    - records: {USER_TASK CREATED: {dueDate: '2031-02-03T08:15:00+00:00', followUpDate: '2031-02-04T08:15:01.5Z'}}

- rule: A computed date with a named zone has only its offset.
  differs: Zeebe adds the zone in brackets (source only), which RFC 3339 does not allow.
  model: &orchard |
    start -> prune -> spray
    prune: user taskSchedule.dueDate='=@"2031-02-04T08:15:09@Asia/Tokyo"' taskSchedule.followUpDate==now()
    spray: userTask taskSchedule.dueDate='=@"2031-02-04T08:15:09@Asia/Tokyo"'
  steps:
    - create: p
    - records: {USER_TASK CREATED: {dueDate: &tokyo '2031-02-04T08:15:09+09:00'}}

- rule: The header of a job-based task has only the offset too.
  differs: Zeebe adds the zone in brackets (source only).
  model: *orchard
  steps:
    - create: p
    - post: user-tasks/$task:prune/completion
    - records: {JOB CREATED spray: {customHeaders: {'io.camunda.zeebe:dueDate': *tokyo}}}

- rule: A text with a zone in FEEL's notation is a due date.
  differs: Zeebe raises an incident (source only). Timers read this notation too.
  model: &hedge |
    start -> prune
    prune: user taskSchedule.dueDate==due
  steps: [{create: p, variables: {due: '2031-02-04T08:15:09@Asia/Tokyo'}}, {incidents: []}]

- rule: An update ignores unknown attributes, and a date that it repeats is no change.
  model: *hedge
  steps:
    - {create: p, variables: {due: *tokyo}}
    - {patch: user-tasks/$task:prune, changeset: {dueDate: &spring '2031-04-03T08:15+01:00', colour: red}}
    - {patch: user-tasks/$task:prune, changeset: {dueDate: *spring}}
    - records: {USER_TASK UPDATED: [{changedAttributes: [dueDate]}, {changedAttributes: []}]}

- rule: Each record of a task in nested called instances names the outermost one as its root.
  model:
    p.bpmn: "start -> a\na: callActivity calls=q"
    q.bpmn: "q: process\n  start -> b\n  b: callActivity calls=r"
    r.bpmn: "r: process\n  start -> vet\n  vet: user"
  steps:
    - create: p
    - post: user-tasks/$task:vet/completion
    - records:
        USER_TASK *: [&vet-root {rootProcessInstanceKey: $element:p}, *vet-root, *vet-root, *vet-root]

- rule: The permission to update as the assignee, a candidate or a member of a candidate group covers only such tasks.
  settings: &vet-tenants
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - &vet-park {post: tenants, tenantId: park, name: Park}
    - &vet-uma {post: users, username: uma, password: uma-password, name: Uma, email: uma@example.org}
    - {post: groups, groupId: wardens, name: Wardens}
    - put: groups/wardens/users/uma
    - put: tenants/park/users/admin
    - put: tenants/park/users/uma
    - deploy: |
        start -> a
        start -> b
        start -> c
        a: user assignmentDefinition.assignee=uma
        b: user assignmentDefinition.candidateUsers='vic, uma'
        c: user assignmentDefinition.candidateGroups='cooks, wardens'
      tenantId: park
    - {create: p, tenantId: park}
    - {patch: user-tasks/$task:a, action: nudge, user: uma, status: 403}
    - &vet-grant {post: authorizations, ownerType: USER, ownerId: uma, resourceType: USER_TASK,
        permissionTypes: [UPDATE], resourcePropertyName: assignee}
    - {patch: user-tasks/$task:a, action: nudge, user: uma}
    - {patch: user-tasks/$task:b, action: nudge, user: uma, status: 403}
    - {<<: *vet-grant, resourcePropertyName: candidateUsers}
    - {patch: user-tasks/$task:b, action: nudge, user: uma}
    - {patch: user-tasks/$task:c, action: nudge, user: uma, status: 403}
    - {<<: *vet-grant, resourcePropertyName: candidateGroups}
    - {patch: user-tasks/$task:c, action: nudge, user: uma}

- rule: The permission to update the tasks of a process covers every change, whose records have the tenant.
  settings: *vet-tenants
  steps:
    - *vet-park
    - *vet-uma
    - put: tenants/park/users/admin
    - put: tenants/park/users/uma
    - {post: authorizations, ownerType: USER, ownerId: uma, resourceType: PROCESS_DEFINITION, resourceId: p,
        permissionTypes: [UPDATE_USER_TASK]}
    - {deploy: "start -> vet\nvet: user", tenantId: park}
    - {create: p, tenantId: park}
    - {post: user-tasks/$task:vet/assignment, assignee: vic, allowOverride: false, user: uma}
    - {post: user-tasks/$task:vet/assignment, assignee: zoe, user: uma}
    - {patch: user-tasks/$task:vet, action: nudge, user: uma}
    - {post: user-tasks/$task:vet/completion, user: uma}
    - records:
        USER_TASK CLAIMING: {tenantId: park, assignee: vic}
        USER_TASK ASSIGNING: &vet-assigned {tenantId: park, action: assign, changedAttributes: [assignee]}
        USER_TASK ASSIGNED: *vet-assigned
        USER_TASK UPDATING: {tenantId: park}
        USER_TASK UPDATED: {tenantId: park}
        USER_TASK COMPLETING: {tenantId: park}
