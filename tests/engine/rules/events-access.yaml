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
