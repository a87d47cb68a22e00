- rule: A migrated user task keeps its attributes.
  model: |
    start -> sign
    sign: user in:page==1 assignmentDefinition.assignee=ann assignmentDefinition.candidateGroups=legal
      <zeebe:taskSchedule dueDate="2031-02-01T00:00Z"/>
  steps:
    - create: p
    - deploy: &native |
        start -> seal -> ship
        seal: user assignmentDefinition.assignee=bob priorityDefinition.priority=80 header:ink=red
    - &toSeal {migrate: p, map: {sign: seal}}
    - records:
        USER_TASK MIGRATED seal:
          {assignee: ann, candidateGroupsList: [legal], dueDate: ~2031-02-01, priority: 50, variables: {}}
    - {post: user-tasks/$task:sign/assignment, assignee: cy}
    - post: user-tasks/$task:sign/completion
    - active: [p, ship]

- rule: A job-based user task becomes a managed one with its own candidates and the target's assignee and priority.
  model: &jobBased |
    start -> sign
    sign: userTask assignmentDefinition.candidateUsers=cy header:ink=blue formDefinition.formKey=paper
  steps:
    - create: p
    - deploy: *native
    - *toSeal
    - records:
        USER_TASK ASSIGNED seal:
          assignee: bob
          priority: 80
          candidateUsersList: [cy]
          customHeaders: {exactly: {ink: blue}}
          externalFormReference: paper
        JOB CANCELED: {jobToUserTaskMigration: true}
    - post: user-tasks/$task:seal/completion
    - jobs: [ship]

- rule: A user task that a migration converts runs no creating or assigning listeners.
  model: *jobBased
  steps:
    - create: p
    - deploy: |
        start -> seal
        seal: user assignmentDefinition.assignee=bob taskListener:creating=greet taskListener:assigning=notify
    - *toSeal
    - jobs: []
    - order: [USER_TASK CREATED, USER_TASK ASSIGNED]

- rule: A converted user task without an assignee is recorded as unassigned and migrated.
  model: *jobBased
  steps:
    - create: p
    - deploy: "start -> seal\nseal: user"
    - *toSeal
    - order: [USER_TASK CREATED, USER_TASK ASSIGNING, USER_TASK ASSIGNED, JOB CANCELED, USER_TASK MIGRATED]

- rule: A job-based user task with an incident is not converted.
  model: *jobBased
  steps:
    - create: p
    - {fail: sign, retries: 0}
    - deploy: *native
    - {migrate: p, map: {sign: seal}, status: 409}
    - count: {USER_TASK CREATED seal: 0}

- rule: A user task is not converted if the target's assignee cannot be evaluated.
  differs: Zeebe leaves the task unassigned. A rejection shows the fault.
  model: *jobBased
  steps:
    - create: p
    - deploy: "start -> seal\nseal: user assignmentDefinition.assignee==[1]"
    - {migrate: p, map: {sign: seal}, status: 409}

- rule: A managed user task does not become job-based.
  model: *native
  steps:
    - create: p
    - deploy: *jobBased
    - {migrate: p, map: {seal: sign}, status: 409}

- rule: A converted user task keeps its deployed or external form and its dates, and loses an embedded form.
  model:
    sheet.form: '{"id": "sheet", "components": []}'
    p.bpmn: |
      start -> and -> measure
      <zeebe:userTaskForm id="inline">{}</zeebe:userTaskForm>
      and -> choose
      and -> sign
      measure: userTask formDefinition.formId=sheet taskSchedule.dueDate=2031-04-01T09:30+01:00
      choose: userTask formDefinition.formKey=palette taskSchedule.followUpDate=2031-05-01T09:30+01:00
      sign: userTask formDefinition.formKey=camunda-forms:bpmn:inline
  steps:
    - create: p
    - deploy: &managed "start -> measure -> choose -> sign\nmeasure: user\nchoose: user\nsign: user"
    - {migrate: p, map: {measure: measure, choose: choose, sign: sign}}
    - records:
        USER_TASK CREATED measure: {formKey: $form:sheet, externalFormReference: "", dueDate: "2031-04-01T09:30+01:00"}
        USER_TASK CREATED choose: {formKey: -1, externalFormReference: palette, followUpDate: "2031-05-01T09:30+01:00"}
        USER_TASK CREATED sign: {formKey: -1, externalFormReference: "", priority: 50, changedAttributes: []}
        JOB CANCELED sign: {jobToUserTaskMigration: true}
    - {post: user-tasks/$task:sign/assignment, assignee: uma}
    - post: user-tasks/$task:sign/completion
    - active: [p, measure, choose]

- rule: A job-based user task that has no job yet is not converted.
  model: "start -> sign\nsign: userTask formDefinition.formId=none"
  steps:
    - create: p
    - deploy: *managed
    - {migrate: p, map: {sign: sign}, status: 409}

- rule: Each iteration of a job-based user task is converted.
  model: "start -> sign\nsign: userTask each==[1,2]"
  steps:
    - create: p
    - deploy: "start -> agree -> paint\nagree: user each==[1,2]"
    - {migrate: p, map: {sign: agree}}
    - jobs: []
    - post: user-tasks/$task:agree#1/completion
    - post: user-tasks/$task:agree#2/completion
    - active: [p, paint]
