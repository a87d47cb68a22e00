- rule: A group and each of its memberships exist once, and only existing ones can be changed.
  settings: &secured
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - {post: groups, groupId: choir, name: Choir, description: Sings}
    - {post: groups, groupId: choir, name: Choir, status: 409}
    - {put: groups/choir, name: Chorus, description: "", answer: {name: Chorus, description: {not: Sings}}}
    - put: groups/choir/clients/organ
    - {put: groups/choir/clients/organ, status: 409}
    - delete: groups/choir/clients/organ
    - {delete: groups/choir/clients/organ, status: 404}
    - {put: groups/choir/mapping-rules/none, status: 404}
    - put: groups/choir/users/admin
    - delete: groups/choir
    - {delete: groups/choir, status: 404}
    - {put: groups/choir, name: Choir, status: 404}
    - {put: groups/choir/users/admin, status: 404}

- rule: With local users, only an existing one joins a group.
  settings: *secured
  steps:
    - {post: groups, groupId: band, name: Band}
    - {put: groups/band/users/nobody, status: 404}

- rule: A deleted user leaves all groups, roles and tenants.
  settings: *secured
  steps:
    - {post: users, username: ida, password: ida-password}
    - {post: groups, groupId: brass, name: Brass}
    - {post: roles, roleId: soloist, name: Soloist}
    - {post: tenants, tenantId: opera, name: Opera}
    - put: groups/brass/users/ida
    - put: roles/soloist/users/ida
    - put: tenants/opera/users/ida
    - delete: users/ida
    - {delete: users/ida, status: 404}
    - {delete: groups/brass/users/ida, status: 404}
    - {delete: roles/soloist/users/ida, status: 404}
    - {delete: tenants/opera/users/ida, status: 404}

- rule: A grant exists once, fits its resource type, and can be created again after its deletion.
  settings: *secured
  steps:
    - post: authorizations
      body: &grant {ownerType: CLIENT, ownerId: organ, resourceType: USER_TASK, permissionTypes: [READ]}
      status: 400
    - {post: authorizations, body: &any {<<: *grant, resourceId: "*"}}
    - {post: authorizations, body: *any, status: 409}
    - {post: authorizations, body: {<<: *any, permissionTypes: [ACCESS]}, status: 400}
    - {post: authorizations, body: {<<: *any, ownerType: MAPPING_RULE}, status: 404}
    - {post: authorizations, body: &own {<<: *grant, resourcePropertyName: assignee}, as: own}
    - {post: authorizations, body: {<<: *grant, resourcePropertyName: candidateUsers}}
    - {post: authorizations, body: *own, status: 409}
    - delete: authorizations/$answer:own.authorizationKey
    - {post: authorizations, body: *own}

- rule: Each command on an instance or a definition needs its own permission for that process.
  settings: *secured
  model: start -> play
  steps:
    - {post: users, username: leo, password: leo-password}
    - {create: p, user: leo, status: 403}
    - post: authorizations
      ownerType: USER
      ownerId: leo
      resourceType: PROCESS_DEFINITION
      resourceId: p
      permissionTypes: [CREATE_PROCESS_INSTANCE, UPDATE_PROCESS_INSTANCE]
    - {create: p, user: leo}
    - {migrate: p, map: {play: play}, user: leo}
    - {modify: p, activateInstructions: [{elementId: play}], user: leo, status: 403}
    - {cancel: p, user: leo, status: 403}
    - {post: process-instances/$element:p/resumption, user: leo, status: 403}
    - {post: resources/$definition:p/deletion, user: leo, status: 403}
