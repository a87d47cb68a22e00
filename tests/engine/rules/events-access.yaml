- rule: A correlation or signal needs the permission for each instance that it starts or reaches, or has no effect.
  settings: &users
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  model: &bells |
    p: process
      start -> wait
      start -> listen
      wait: catch message=ring key='="k"'
      listen: catch signal=ring
    porter: process
      rung: start message=ring
      heard: start signal=ring
  steps:
    - create: p
    - {post: users, username: ann, password: ann-password}
    - {publish: ring, user: ann, status: 403}
    - post: authorizations
      ownerId: ann
      ownerType: USER
      resourceType: PROCESS_DEFINITION
      resourceId: porter
      permissionTypes: [CREATE_PROCESS_INSTANCE]
    - {correlate: ring, user: ann, status: 403}
    - {signal: ring, user: ann, status: 403}
    - count: {MESSAGE PUBLISHED: 0, SIGNAL BROADCASTED: 0, porter ACTIVATED: 0}
    - post: authorizations
      ownerId: ann
      ownerType: USER
      resourceType: PROCESS_DEFINITION
      resourceId: p
      permissionTypes: [UPDATE_PROCESS_INSTANCE]
    - {correlate: ring, user: ann}
    - {signal: ring, user: ann}
    - count: {porter COMPLETED: 2, p COMPLETED: 1}

- rule: Jobs and incidents need the permission to update instances of their process, and the clock that for the
    system.
  settings: *users
  model: |
    p: process
      start -> sweep
    yard: process
      start2 -> rake
      rake: serviceTask job=sweep
  steps:
    - create: p
    - create: yard
    - {post: users, username: bob, password: bob-password}
    - {activate: sweep, user: bob, answer: {jobs: []}}
    - post: authorizations
      ownerId: bob
      ownerType: USER
      resourceType: PROCESS_DEFINITION
      resourceId: yard
      permissionTypes: [UPDATE_PROCESS_INSTANCE]
    - {activate: sweep, user: bob, answer: {jobs: [{elementId: rake}]}}
    - {complete: sweep, user: bob, status: 403}
    - {fail: sweep, user: bob, status: 403}
    - {throw: sweep, errorCode: dust, user: bob, status: 403}
    - {patch: jobs/$job:sweep, changeset: {retries: 1}, user: bob, status: 403}
    - {throw: sweep, errorCode: dust}
    - {resolve: sweep, user: bob, status: 403}
    - {fail: rake, user: bob}
    - {patch: jobs/$job:rake, changeset: {retries: 1}, user: bob}
    - {resolve: rake, user: bob}
    - {complete: rake, user: bob}
    - {put: clock, timestamp: 5, user: bob, status: 403}

- rule: New and buffered messages reach only the events of their tenant.
  settings: &tenants
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
  steps:
    - {post: tenants, tenantId: east, name: East}
    - put: tenants/east/users/admin
    - {post: tenants, tenantId: west, name: West}
    - put: tenants/west/users/admin
    - {deploy: *bells, tenantId: east}
    - {publish: ring, tenantId: west, timeToLive: 3600000}
    - {create: p, tenantId: east}
    - {publish: ring, tenantId: west}
    - count: {wait COMPLETED: 0, porter ACTIVATED: 0}
    - {publish: ring, tenantId: east}
    - records:
        MESSAGE_SUBSCRIPTION CORRELATED: [{tenantId: east}]
        PROCESS_MESSAGE_SUBSCRIPTION CORRELATED: [{tenantId: east}]
        MESSAGE_START_EVENT_SUBSCRIPTION CORRELATED: [{tenantId: east}]
        porter COMPLETED: [{tenantId: east}]

- rule: The jobs and incidents of a tenant do not exist for a user outside it.
  settings: *tenants
  steps:
    - {post: tenants, tenantId: north, name: North}
    - put: tenants/north/users/admin
    - {post: users, username: eve, password: eve-password}
    - put: roles/admin/users/eve
    - {deploy: start -> sweep, tenantId: north}
    - {create: p, tenantId: north}
    - {activate: sweep, tenantIds: [north], answer: {jobs: [{tenantId: north}]}}
    - {complete: sweep, user: eve, status: 404}
    - {fail: sweep, user: eve, status: 404}
    - {throw: sweep, errorCode: dust, user: eve, status: 404}
    - {patch: jobs/$job:sweep, changeset: {retries: 1}, user: eve, status: 404}
    - {signal: ring, tenantId: north, user: eve, status: 403}
    - {throw: sweep, errorCode: dust}
    - {resolve: sweep, user: eve, status: 404}
    - resolve: sweep
    - records: {INCIDENT *: [{tenantId: north}, {tenantId: north}]}

- rule: A publication needs the permission for its message name, and none for the process.
  settings: &users5
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  model: |
    rung: start message=ring
  steps:
    - &ida {post: users, username: ida, password: ida-password}
    - {post: authorizations, ownerId: ida, ownerType: USER, resourceType: MESSAGE, resourceId: ring,
        permissionTypes: [CREATE]}
    - {publish: knock, user: ida, status: 403}
    - {publish: ring, user: ida}
    - count: {p COMPLETED: 1}

- rule: The permission to update the system suffices to pin and reset the clock.
  settings: *users5
  steps:
    - *ida
    - {post: authorizations, ownerId: ida, ownerType: USER, resourceType: SYSTEM, resourceId: '*',
        permissionTypes: [UPDATE]}
    - {put: clock, timestamp: '$time:2031-02-01T00:00:00Z', user: ida}
    - records: {CLOCK PINNED: {time: '$time:2031-02-01T00:00:00Z'}}
    - {post: clock/reset, user: ida}

- rule: An evaluation of start conditions needs the permission for each process that it starts, or starts none.
  settings: *users5
  model: &river |
    p: process
      wet: start condition==level>5
      wet -> dry
      dry: catch condition==level<2
    dam: process
      full: start condition==level>8
  steps:
    - *ida
    - {post: conditionals/evaluation, variables: {level: 6}, user: ida, status: 403}
    - {post: authorizations, ownerId: ida, ownerType: USER, resourceType: PROCESS_DEFINITION, resourceId: p,
        permissionTypes: [CREATE_PROCESS_INSTANCE]}
    - {post: conditionals/evaluation, variables: {level: 9}, user: ida, status: 403}
    - active: []
    - {post: conditionals/evaluation, variables: {level: 6}, user: ida}
    - records:
        CONDITIONAL_EVALUATION EVALUATED:
          startedProcessInstances: [{processDefinitionKey: $definition:p, processInstanceKey: $element:p}]

- rule: An evaluation of an expression needs its own permission, and in a scope also that to read the instance.
  settings: *users5
  model: |
    start -> sweep
  steps:
    - *ida
    - {create: p, variables: {rooms: 3}}
    - {post: expression/evaluation, expression: =1, user: ida, status: 403}
    - &evaluate {post: authorizations, ownerId: ida, ownerType: USER, resourceType: EXPRESSION, resourceId: '*',
        permissionTypes: [EVALUATE]}
    - {post: expression/evaluation, expression: =1, user: ida}
    - {post: expression/evaluation, expression: =rooms, scopeKey: $element:p, user: ida, status: 403}
    - {post: expression/evaluation, expression: =rooms, scopeKey: $element:sweep, user: ida, status: 403}
    - {post: authorizations, ownerId: ida, ownerType: USER, resourceType: PROCESS_DEFINITION, resourceId: p,
        permissionTypes: [READ_PROCESS_INSTANCE]}
    - {post: expression/evaluation, expression: =rooms, scopeKey: $element:sweep, user: ida, answer: {result: 3}}

- rule: Conditions belong to their tenant, and only its members evaluate them.
  settings: &tenants5
    <<: *users5
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
  steps:
    - &east {post: tenants, tenantId: east, name: East}
    - put: tenants/east/users/admin
    - *ida
    - put: roles/admin/users/ida
    - {deploy: *river, tenantId: east}
    - {post: conditionals/evaluation, variables: {level: 6}, tenantId: east, user: ida, status: 403}
    - {post: conditionals/evaluation, variables: {level: 6}, tenantId: <default>, answer: {processInstances: []}}
    - {post: conditionals/evaluation, variables: {level: 6}, tenantId: east}
    - {set: p, variables: {level: 1}}
    - records:
        CONDITIONAL_EVALUATION EVALUATED: {tenantId: east}
        CONDITIONAL_SUBSCRIPTION * dry: [{tenantId: east}, {tenantId: east}]

- rule: An expression for a tenant is forbidden to a user outside it.
  settings: *tenants5
  steps:
    - *east
    - *ida
    - *evaluate
    - {post: expression/evaluation, expression: =1, tenantId: east, user: ida, status: 403}

- rule: A job gets secret references only from the cluster variables of its own tenant.
  settings: *tenants5
  steps:
    - *east
    - put: tenants/east/users/admin
    - {post: cluster-variables/tenants/east, name: lock, kind: SECRET_REFERENCE, value: {pin: camunda.secrets.door}}
    - deploy: &unlock |
        start -> unlock
        unlock: job in:code==camunda.vars.tenant.lock.pin
      tenantId: east
    - {deploy: *unlock, tenantId: <default>}
    - {create: p, tenantId: east}
    - {create: p, tenantId: <default>}
    - records: {JOB CREATED: [{secretReferences: [{secretReference: door, path: /code}]}, {secretReferences: []}]}

- rule: The updates, failures and completions of a job name its tenant.
  settings: *tenants5
  steps:
    - *east
    - put: tenants/east/users/admin
    - {deploy: start -> sweep, tenantId: east}
    - {create: p, tenantId: east}
    - {activate: sweep, tenantIds: [east]}
    - {patch: jobs/$job:sweep, changeset: {retries: 4, timeout: 9000}}
    - {fail: sweep, retries: 1}
    - complete: sweep
    - records:
        JOB RETRIES_UPDATED: {tenantId: east}
        JOB TIMEOUT_UPDATED: {tenantId: east}
        JOB FAILED: {tenantId: east}
        JOB COMPLETED: {tenantId: east}

- rule: A signal that would reach a forbidden instance on any partition reaches none.
  differs: Zeebe rejects it only on that partition, and the others deliver it. The sender may not learn of that.
  settings:
    <<: *users5
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
  model: |
    p: process
      start -> listen
      listen: catch signal=ring
    yard: process
      start2 -> watch
      watch: catch signal=ring
  steps:
    - *ida
    - {post: authorizations, ownerId: ida, ownerType: USER, resourceType: PROCESS_DEFINITION, resourceId: p,
        permissionTypes: [UPDATE_PROCESS_INSTANCE]}
    - {create: p, businessId: a}
    - {create: p, businessId: b}
    - {create: yard, businessId: b}
    - {signal: ring, user: ida, status: 403}
    - count: {SIGNAL BROADCASTED: 0}

- rule: An update of a cluster variable needs the permission for its name.
  settings: *users5
  steps:
    - *ida
    - {post: cluster-variables/global, name: rent, value: 1}
    - {post: cluster-variables/global, name: wage, value: 1}
    - {post: authorizations, ownerId: ida, ownerType: USER, resourceType: CLUSTER_VARIABLE, resourceId: rent,
        permissionTypes: [UPDATE]}
    - {put: cluster-variables/global/wage, value: 2, user: ida, status: 403}
    - {put: cluster-variables/global/rent, value: 2, user: ida}
