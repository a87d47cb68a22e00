- rule: A timer start event reads a cluster variable at the deployment, and again for each repetition.
  steps:
    - &pace {post: cluster-variables/global, name: pace, value: R/PT1H}
    - deploy: &ferry "start: start cycle==camunda.vars.env.pace"
    - {put: cluster-variables/global/pace, value: R/PT3H}
    - deploy: *ferry
    - clock: 1h
    - records:
        TIMER CREATED: [{dueDate: $time:2031-01-06T01:00:00Z}, {dueDate: $time:2031-01-06T04:00:00Z}]

- rule: A timer start event is refused if its cluster variable is missing.
  steps:
    - {deploy: *ferry, status: 400}

- rule: A timer start event prefers the cluster variable of its tenant.
  settings: &tenants
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
  steps:
    - &isle {post: tenants, tenantId: isle, name: Isle}
    - put: tenants/isle/users/admin
    - *pace
    - {post: cluster-variables/tenants/isle, name: pace, value: R/PT2H}
    - {deploy: *ferry, tenantId: isle}
    - records: {TIMER CREATED: {dueDate: $time:2031-01-06T02:00:00Z}}

- rule: The message or signal of a start event cannot be named by a cluster variable.
  steps:
    - {post: cluster-variables/global, name: call, value: board}
    - {deploy: "start: start message==camunda.vars.env.call", status: 400}
    - {deploy: "start: start signal==camunda.vars.env.call", status: 400}

- rule: Cluster variables can give retries, a correlation key, and the assignee and dates of a task.
  model: |
    start -> moor
    start -> sign
    start -> wait
    moor: job retries==camunda.vars.env.pier.tries
    sign: user assignmentDefinition.assignee==camunda.vars.env.pier.chief
      <zeebe:taskSchedule dueDate="=camunda.vars.env.pier.day" followUpDate="=camunda.vars.env.pier.day"/>
    wait: catch message=board key==camunda.vars.env.pier.chief
  steps:
    - {post: cluster-variables/global, name: pier, value: {tries: 7, chief: ida, day: &day 2031-03-04T05:06Z}}
    - create: p
    - records:
        JOB CREATED: {retries: 7}
        USER_TASK ASSIGNED: {assignee: ida, dueDate: *day, followUpDate: *day}
        MESSAGE_SUBSCRIPTION CREATED: {correlationKey: ida}

- rule: Creating and deleting a cluster variable each need their permission for its name.
  settings: *tenants
  steps:
    - *isle
    - {post: users, username: ida, password: ida-password}
    - put: tenants/isle/users/ida
    - {post: cluster-variables/global, name: toll, value: 1, user: ida, status: 403}
    - {post: cluster-variables/tenants/isle, name: toll, value: 1, user: ida, status: 403}
    - {post: authorizations, ownerId: ida, ownerType: USER, resourceType: CLUSTER_VARIABLE, resourceId: toll,
        permissionTypes: [CREATE], as: grant}
    - {post: cluster-variables/global, name: toll, value: 1, user: ida}
    - {post: cluster-variables/tenants/isle, name: toll, value: 1, user: ida}
    - {delete: cluster-variables/global/toll, user: ida, status: 403}
    - {delete: cluster-variables/tenants/isle/toll, user: ida, status: 403}
    - {put: authorizations/$answer:grant.authorizationKey, ownerId: ida, ownerType: USER,
        resourceType: CLUSTER_VARIABLE, resourceId: toll, permissionTypes: [DELETE]}
    - {delete: cluster-variables/global/toll, user: ida}
    - {delete: cluster-variables/global/toll, user: ida, status: 404}
    - {delete: cluster-variables/tenants/isle/toll, user: ida}

- rule: Every partition records the changes of a cluster variable, with its secrets.
  settings:
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
  steps:
    - {post: cluster-variables/global, name: lock, kind: SECRET_REFERENCE, value: {pin: camunda.secrets.door}}
    - {put: cluster-variables/global/lock, value: {pin: camunda.secrets.gate}}
    - delete: cluster-variables/global/lock
    - records:
        CLUSTER_VARIABLE CREATED: [&door {secretReferences: [{secretReference: door, path: /pin}]}, *door, *door]
        CLUSTER_VARIABLE UPDATED: [&gate {secretReferences: [{secretReference: gate, storeId: default}]}, *gate, *gate]
    - count: {CLUSTER_VARIABLE DELETED: 3, COMMAND_DISTRIBUTION FINISHED: 3}

- rule: The secrets of a cluster variable have whole names and escaped paths, and are not taken from keys.
  steps:
    - post: cluster-variables/global
      name: lock
      kind: SECRET_REFERENCE
      value: {camunda.secrets.shed: 1, in/out~: camunda.secrets.door camunda.secrets.door-2, z: camunda.secrets.door}
    - records:
        CLUSTER_VARIABLE CREATED:
          secretReferences:
            - {secretReference: door, path: /in~1out~0}
            - {secretReference: door-2, path: /in~1out~0}
            - {secretReference: door, path: /z}

- rule: An evaluation reports all secrets of a cluster variable that it reads.
  steps:
    - {post: cluster-variables/global, name: lock, kind: SECRET_REFERENCE,
        value: {back: camunda.secrets.door, front: camunda.secrets.gate}}
    - {post: expression/evaluation, expression: =camunda.vars.env.lock.back, answer: {result: camunda.secrets.door,
        referencedSecrets: [{storeId: default, secretName: door}, {secretName: gate}]}}

- rule: An evaluation reports a secret once, and none from plain data.
  steps:
    - {post: cluster-variables/global, name: memo, value: camunda.secrets.gate}
    - post: expression/evaluation
      expression: =camunda.secrets.door + camunda.vars.env.memo + note + camunda.secrets.door
      variables: {note: camunda.secrets.shed}
      answer: {referencedSecrets: [{secretName: door}]}

- rule: An evaluation reports no secret that it did not read.
  steps:
    - {post: expression/evaluation, expression: '=if locked then camunda.secrets.door else note',
        variables: {locked: false, note: camunda.secrets.door}, answer: {referencedSecrets: []}}

- rule: An evaluation reports no secret that a variable named camunda hides.
  steps:
    - {post: expression/evaluation, expression: =camunda.secrets.door, variables: {camunda: {a: 1}},
        answer: {referencedSecrets: []}}
