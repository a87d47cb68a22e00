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

- rule: A role exists once and has only existing members.
  settings: &secured6
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - {post: roles, roleId: tuner, name: Tuner}
    - {post: roles, roleId: tuner, name: Other, status: 409}
    - {put: roles/tuner, name: Voicer, description: Tunes, answer: {name: Voicer, description: Tunes}}
    - {put: roles/none, name: None, status: 404}
    - {put: roles/none/users/admin, status: 404}
    - {put: roles/tuner/users/none, status: 404}
    - {put: roles/tuner/groups/none, status: 404}
    - {put: roles/tuner/mapping-rules/none, status: 404}
    - put: roles/tuner/users/admin
    - {put: roles/tuner/users/admin, status: 409}
    - delete: roles/tuner/users/admin
    - delete: roles/tuner

- rule: A mapping rule has its own id, and leaves its groups and roles when it is deleted.
  settings: *secured6
  steps:
    - {post: mapping-rules, body: &alto {mappingRuleId: alto, name: Alto, claimName: voice, claimValue: alto}}
    - {post: mapping-rules, body: {<<: *alto, claimValue: bass}, status: 409}
    - {post: mapping-rules, body: {<<: *alto, mappingRuleId: bass, claimValue: bass}}
    - {post: groups, groupId: singers, name: Singers}
    - put: groups/singers/mapping-rules/alto
    - put: roles/task-worker/mapping-rules/alto
    - delete: mapping-rules/alto
    - {delete: mapping-rules/alto, status: 404}
    - {put: mapping-rules/alto, body: &claim {name: Low, claimName: voice, claimValue: alto}, status: 404}
    - {put: mapping-rules/bass, body: *claim, answer: *claim}
    - {post: groups/singers/mapping-rules/search, answer: {items: []}}
    - count: {GROUP ENTITY_REMOVED: 1, ROLE ENTITY_REMOVED: 1}

- rule: A tenant has each existing member once, and loses them before it is deleted.
  settings: *secured6
  steps:
    - {put: tenants/hall/users/admin, status: 404}
    - {post: tenants, tenantId: hall, name: Hall}
    - {put: tenants/hall/users/none, status: 404}
    - {put: tenants/hall/roles/none, status: 404}
    - put: tenants/hall/roles/task-worker
    - {put: tenants/hall/roles/task-worker, status: 409}
    - delete: tenants/hall
    - {delete: tenants/hall, status: 404}
    - order: [TENANT ENTITY_ADDED, TENANT ENTITY_REMOVED, TENANT DELETED Hall]

- rule: An update replaces the name, address and password of an existing user.
  settings: *secured6
  steps:
    - {put: users/eva, name: Eva, status: 404}
    - {post: users, username: eva, password: first-password}
    - {put: users/eva, name: Eva, email: eva@example.org, password: eva-password}
    - {get: authentication/me, user: eva, answer: {displayName: Eva, email: eva@example.org}}

- rule: An update replaces the owner and the scope of a grant, and is checked like a new one.
  settings: *secured6
  model: "start -> tune\ntune: user assignmentDefinition.assignee=max"
  steps:
    - create: p
    - {post: users, username: max, password: max-password}
    - post: authorizations
      body:
        <<: &read {ownerType: USER, ownerId: max, resourceType: USER_TASK, permissionTypes: [READ]}
        resourceId: "*"
      as: grant
    - put: &grant6 authorizations/$answer:grant.authorizationKey
      body: {<<: *read, resourcePropertyName: candidateUsers}
    - &blind {post: user-tasks/search, user: max, answer: {items: []}}
    - {put: *grant6, body: &own6 {<<: *read, resourcePropertyName: assignee}}
    - {get: user-tasks/$task:tune, user: max}
    - {put: *grant6, body: *read, status: 400}
    - {put: *grant6, body: {<<: *own6, permissionTypes: [ACCESS]}, status: 400}
    - {put: *grant6, body: {<<: *own6, ownerType: MAPPING_RULE}, status: 404}
    - {put: authorizations/$definition:p, body: *own6, status: 404}
    - {put: *grant6, body: {<<: *own6, ownerType: CLIENT}}
    - *blind

- rule: Each kind of resource is deleted with its own permission for its id.
  settings: *secured6
  model: {p.bpmn: start, p.dmn: "pitch: 440", a.form: '{"id": "p", "components": []}', a.rpa: '{"id": "p"}'}
  steps:
    - {post: users, username: ola, password: ola-password}
    - post: authorizations
      body: &ola
        {ownerType: USER, ownerId: ola, resourceType: RESOURCE, resourceId: p, permissionTypes: [DELETE_PROCESS]}
      as: grant
    - {post: resources/$definition:p/deletion, user: ola}
    - {post: resources/$drg:p/deletion, user: ola, status: 403}
    - {put: *grant6, body: {<<: *ola, permissionTypes: [DELETE_DRD]}}
    - {post: resources/$drg:p/deletion, user: ola}
    - {post: resources/$form:p/deletion, user: ola, status: 403}
    - {put: *grant6, body: {<<: *ola, permissionTypes: [DELETE_FORM]}}
    - {post: resources/$form:p/deletion, user: ola}
    - {post: resources/$resource:p/deletion, user: ola, status: 403}
    - {put: *grant6, body: {<<: *ola, permissionTypes: [DELETE_RESOURCE]}}
    - {post: resources/$resource:p/deletion, user: ola}

- rule: One permission allows suspension and resumption, and a batch of either needs a second one.
  settings: *secured6
  model: start -> play
  steps:
    - create: p
    - {post: users, username: pia, password: pia-password}
    - {post: process-instances/$element:p/suspension, user: pia, status: 403}
    - post: authorizations
      body:
        <<: &pia {ownerType: USER, ownerId: pia, resourceId: "*"}
        resourceType: PROCESS_DEFINITION
        permissionTypes: [SUSPEND_PROCESS_INSTANCE, READ_PROCESS_INSTANCE]
    - {post: process-instances/$element:p/suspension, user: pia}
    - {post: process-instances/resumption, filter: &all {processDefinitionId: p}, user: pia, status: 403}
    - post: authorizations
      body: {<<: *pia, resourceType: BATCH, permissionTypes: [CREATE_BATCH_OPERATION_SUSPEND_PROCESS_INSTANCE]}
    - {post: process-instances/resumption, filter: *all, user: pia, as: batch}
    - until: PROCESS_INSTANCE RESUMED
    - {post: batch-operations/$answer:batch.batchOperationKey/suspension, user: pia, status: 403}
    - {post: batch-operations/$answer:batch.batchOperationKey/resumption, user: pia, status: 403}
    - {post: batch-operations/$answer:batch.batchOperationKey/cancellation, user: pia, status: 403}

- rule: With authorizations, a signal that follows a batch's move starts other processes.
  settings: *secured6
  model:
    p.bpmn: "start -> play -> gong\ngong: end signal=gong"
    q.bpmn: "q: process\n  heard -> bow\n  heard: start signal=gong"
  steps:
    - create: p
    - post: process-instances/modification
      filter: *all
      moveInstructions: [{sourceElementId: play, targetElementId: gong}]
    - until: p COMPLETED
    - active: [q, bow]

- rule: The role for connectors updates instances, and the read-only role only reads.
  settings: *secured6
  model: start -> play
  steps:
    - {post: users, username: rui, password: rui-password}
    - put: roles/connectors/users/rui
    - create: p
    - {publish: encore, user: rui}
    - {cancel: p, user: rui, status: 403}
    - {complete: play, user: rui}
    - delete: roles/connectors/users/rui
    - put: roles/readonly-admin/users/rui
    - {get: users/admin, user: rui}
    - {create: p, user: rui, status: 403}
    - {deploy: start, user: rui, status: 403}

- rule: The role for connectors starts and reads instances, and evaluates expressions.
  settings: *secured6
  model: start -> play
  steps:
    - {post: users, username: sam, password: sam-password}
    - put: roles/connectors/users/sam
    - {post: expression/evaluation, expression: =1, user: sam}
    - {create: p, user: sam}
    - {get: process-instances/$element:p, user: sam, status: 200}
    - {post: cluster-variables/global, name: stage, value: 1}
    - {get: cluster-variables/global/stage, user: sam, status: 200}

- rule: A default role cannot be changed.
  settings: *secured6
  steps:
    - {put: roles/admin, name: Boss, status: 409}
    - {delete: roles/task-worker, status: 409}

- rule: Two mapping rules cannot have the same claim and value.
  settings: *secured6
  steps:
    - {post: mapping-rules, body: {<<: &harp {name: Harp, claimName: plays, claimValue: harp}, mappingRuleId: harp}}
    - {post: mapping-rules, body: {<<: *harp, mappingRuleId: lyre}, status: 409}
    - {post: mapping-rules, body: {<<: *harp, mappingRuleId: lute, claimValue: lute}}
    - {put: mapping-rules/lute, body: *harp, status: 409}
    - {put: mapping-rules/harp, body: {<<: *harp, name: Lyre}}

- rule: The records of one user have one key.
  settings: *secured6
  steps:
    - {post: users, username: tea, password: tea-password}
    - {put: users/tea, name: Tea}
    - records: {USER UPDATED: {key: "$user:"}}

- rule: A migration needs the permission to update instances of its source and of its target.
  differs: Zeebe checks only the source. A migration also adds an instance to the target.
  settings: &secured8
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  model: {p.bpmn: start -> fire, q.bpmn: "q: process\n  start -> bake"}
  steps:
    - create: p
    - {post: users, username: una, password: una-password}
    - {migrate: p, to: q, map: {fire: bake}, user: una, status: 403}
    - records: {"!PROCESS_INSTANCE_MIGRATION MIGRATE": {rejectionType: FORBIDDEN}}
    - &update8
      post: authorizations
      ownerType: USER
      ownerId: una
      resourceType: PROCESS_DEFINITION
      resourceId: p
      permissionTypes: [UPDATE_PROCESS_INSTANCE]
    - {migrate: p, to: q, map: {fire: bake}, user: una, status: 403}
    - {<<: *update8, resourceId: q}
    - {migrate: p, to: q, map: {fire: bake}, user: una}

- rule: The permission to create instances suffices to await a result.
  settings: &loomSecured
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  model: start -> end
  steps:
    - {post: users, username: carder, password: carder-password}
    - {create: p, awaitCompletion: true, user: carder, status: 403}
    - <<: &loomGrant {post: authorizations, ownerType: USER, resourceType: PROCESS_DEFINITION, resourceId: p}
      ownerId: carder
      permissionTypes: [CREATE_PROCESS_INSTANCE]
    - {create: p, awaitCompletion: true, user: carder}
    - count: {p COMPLETED: 1}

- rule: Without the permission, creating an instance of a draining version is forbidden.
  settings: *loomSecured
  model: start -> spin
  steps:
    - {post: users, username: fuller, password: fuller-password}
    - create: p
    - post: resources/$definition:p/deletion
    - {create: p, processDefinitionVersion: 1, user: fuller, status: 403}
    - {create: p, processDefinitionVersion: 1, awaitCompletion: true, user: fuller, status: 403}

- rule: Assigning a business id needs the permission to update instances.
  settings: *loomSecured
  model: start -> spin
  steps:
    - {post: users, username: dyer, password: dyer-password}
    - create: p
    - {post: process-instances/$element:p/business-id-assignment, businessId: bale, user: dyer, status: 403}
    - {<<: *loomGrant, ownerId: dyer, permissionTypes: [UPDATE_PROCESS_INSTANCE]}
    - {post: process-instances/$element:p/business-id-assignment, businessId: bale, user: dyer}
    - count: {PROCESS_INSTANCE_BUSINESS_ID ASSIGNED: 1}

- rule: The permission to cancel and that to modify each suffice to end an instance.
  settings: *loomSecured
  model: start -> spin
  steps:
    - {post: users, username: cutter, password: cutter-password}
    - {post: users, username: mender, password: mender-password}
    - {<<: *loomGrant, ownerId: cutter, permissionTypes: [CANCEL_PROCESS_INSTANCE]}
    - {<<: *loomGrant, ownerId: mender, permissionTypes: [MODIFY_PROCESS_INSTANCE]}
    - create: p
    - {cancel: p, user: cutter}
    - create: p
    - {modify: p, terminateInstructions: [{elementInstanceKey: $element:spin}], user: mender}
    - count: {p TERMINATED: 2}

- rule: A new user reads its own entry as the current user, and needs a grant for the others.
  differs: Zeebe grants each new user READ on itself. In Skep nobody has a right that was not granted.
  settings: &harbour
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - {post: users, username: abe, password: abe-password}
    - {get: users/admin, user: abe, status: 403}
    - {put: users/abe, name: Abe, user: abe, status: 403}
    - {get: users/abe, user: abe, status: 403}
    - {get: authentication/me, user: abe, answer: {username: abe}}

- rule: An update of a user clears an empty name or address, and keeps an omitted one.
  differs: Zeebe clears omitted ones too. In Skep a new password does not erase them.
  settings: *harbour
  steps:
    - {post: users, username: cal, password: cal-password, name: Cal, email: cal@example.org}
    - {put: users/cal, name: Calvin, email: ""}
    - {put: users/cal, email: c@example.org}
    - {put: users/cal, password: other-password}
    - records: {USER UPDATED: [{name: Calvin, email: ""}, &calvin {name: Calvin, email: c@example.org}, *calvin]}

- rule: A username exists once, and an update without a password keeps the old one.
  settings: *harbour
  steps:
    - {post: users, username: dot, password: dot-password}
    - {post: users, username: dot, password: other-password, status: 409}
    - {put: users/dot, name: Dot}
    - {put: users/dot, name: Dorothy, password: ""}
    - {get: authentication/me, user: dot, answer: {displayName: Dorothy}}

- rule: The initial setup is forbidden when an administrator exists.
  settings: *harbour
  steps:
    - {post: setup/user, username: eli, password: eli-password, status: 403}
    - count: {USER CREATED: 0}

- rule: Users, roles, mapping rules and deployments each need their own permission to create.
  settings: *harbour
  steps:
    - {post: users, username: fay, password: fay-password}
    - {post: users, username: finn, password: finn-password, user: fay, status: 403}
    - {post: authorizations, ownerType: USER, ownerId: fay, resourceType: USER, resourceId: "*",
        permissionTypes: [CREATE]}
    - {post: users, username: finn, password: finn-password, user: fay}
    - {post: roles, roleId: pilot, name: Pilot, user: fay, status: 403}
    - {post: authorizations, ownerType: USER, ownerId: fay, resourceType: ROLE, resourceId: "*",
        permissionTypes: [CREATE]}
    - {post: roles, roleId: pilot, name: Pilot, user: fay}
    - {post: mapping-rules, mappingRuleId: bow, name: Bow, claimName: at, claimValue: bow, user: fay, status: 403}
    - {post: authorizations, ownerType: USER, ownerId: fay, resourceType: MAPPING_RULE, resourceId: "*",
        permissionTypes: [CREATE]}
    - {post: mapping-rules, mappingRuleId: bow, name: Bow, claimName: at, claimValue: bow, user: fay}
    - {deploy: start, user: fay, status: 403}
    - {post: authorizations, ownerType: USER, ownerId: fay, resourceType: RESOURCE, resourceId: "*",
        permissionTypes: [CREATE]}
    - {deploy: start, user: fay}

- rule: The permissions to update and delete one group apply to no other.
  settings: *harbour
  steps:
    - {post: users, username: gil, password: gil-password}
    - {post: groups, groupId: deck, name: Crew}
    - {post: groups, groupId: galley, name: Crew}
    - {post: authorizations, ownerType: USER, ownerId: gil, resourceType: GROUP, resourceId: deck,
        permissionTypes: [UPDATE, DELETE]}
    - {put: groups/galley, name: Watch, user: gil, status: 403}
    - {put: groups/deck, name: Watch, user: gil}
    - {put: groups/galley/users/admin, user: gil, status: 403}
    - {put: groups/deck/users/admin, user: gil}
    - {delete: groups/galley, user: gil, status: 403}
    - {delete: groups/deck, user: gil}

- rule: The permissions to update and delete one role apply to no other.
  settings: *harbour
  steps:
    - {post: users, username: hal, password: hal-password}
    - {post: roles, roleId: deck, name: Crew}
    - {post: roles, roleId: galley, name: Crew}
    - {post: authorizations, ownerType: USER, ownerId: hal, resourceType: ROLE, resourceId: deck,
        permissionTypes: [UPDATE, DELETE]}
    - {put: roles/galley, name: Watch, user: hal, status: 403}
    - {put: roles/deck, name: Watch, user: hal}
    - {delete: roles/galley, user: hal, status: 403}
    - {delete: roles/deck, user: hal}

- rule: An update of a mapping rule needs its own permission.
  settings: *harbour
  steps:
    - {post: users, username: ike, password: ike-password}
    - {post: mapping-rules, mappingRuleId: aft, name: Aft, claimName: at, claimValue: aft}
    - {put: mapping-rules/aft, name: Aft, claimName: at, claimValue: stern, user: ike, status: 403}
    - {post: authorizations, ownerType: USER, ownerId: ike, resourceType: MAPPING_RULE, resourceId: "*",
        permissionTypes: [UPDATE]}
    - {put: mapping-rules/aft, name: Aft, claimName: at, claimValue: stern, user: ike}
    - records: {MAPPING_RULE UPDATED: {mappingRuleId: aft, claimValue: stern}}

- rule: The permissions to create, update and delete grants are separate, and begin and end at once.
  settings: *harbour
  steps:
    - {post: users, username: joy, password: joy-password}
    - post: authorizations
      body: &harbourGrant
        {ownerType: CLIENT, ownerId: tug, resourceType: RESOURCE, resourceId: chart, permissionTypes: [READ]}
      user: joy
      status: 403
    - {post: authorizations, ownerType: USER, ownerId: joy, resourceType: AUTHORIZATION, resourceId: "*",
        permissionTypes: [CREATE], as: own}
    - {post: authorizations, body: *harbourGrant, user: joy, as: tug}
    - {put: authorizations/$answer:tug.authorizationKey, body: *harbourGrant, user: joy, status: 403}
    - {delete: authorizations/$answer:tug.authorizationKey, user: joy, status: 403}
    - {post: authorizations, ownerType: USER, ownerId: joy, resourceType: AUTHORIZATION, resourceId: "*",
        permissionTypes: [UPDATE, DELETE]}
    - {put: authorizations/$answer:tug.authorizationKey, body: {<<: *harbourGrant, resourceId: log}, user: joy}
    - {delete: authorizations/$answer:own.authorizationKey, user: joy}
    - {delete: authorizations/$answer:own.authorizationKey, status: 404}
    - {post: authorizations, body: *harbourGrant, user: joy, status: 403}

- rule: A grant needs an existing user, group or role as its owner, and has an id or a property but not both.
  settings: *harbour
  steps:
    - {post: authorizations, ownerType: USER, ownerId: none, resourceType: RESOURCE, resourceId: "*",
        permissionTypes: [READ], status: 404}
    - {post: authorizations, ownerType: GROUP, ownerId: none, resourceType: RESOURCE, resourceId: "*",
        permissionTypes: [READ], status: 404}
    - {post: authorizations, ownerType: ROLE, ownerId: none, resourceType: RESOURCE, resourceId: "*",
        permissionTypes: [READ], status: 404}
    - {post: authorizations, ownerType: USER, ownerId: admin, resourceType: USER_TASK, resourceId: "*",
        permissionTypes: [READ], resourcePropertyName: assignee, status: 400}

- rule: A file is read with the permission for its id.
  settings: *harbour
  model: {a.rpa: '{"id": "moor"}', b.rpa: '{"id": "tow"}'}
  steps:
    - {post: users, username: kit, password: kit-password}
    - {post: authorizations, ownerType: USER, ownerId: kit, resourceType: RESOURCE, resourceId: moor,
        permissionTypes: [READ]}
    - {get: resources/$resource:moor, user: kit}
    - {get: resources/$resource:moor/content, user: kit}
    - {get: resources/$resource:tow, user: kit, status: 403}
    - {get: resources/$resource:tow/content, user: kit, status: 403}

- rule: A tenant exists once, and only an existing one is renamed.
  settings: *harbour
  steps:
    - {post: tenants, tenantId: pier, name: Pier}
    - {post: tenants, tenantId: pier, name: Other, status: 409}
    - {put: tenants/pier, name: Jetty}
    - {put: tenants/none, name: Jetty, status: 404}
    - records: {TENANT UPDATED: {tenantId: pier, name: Jetty, tenantKey: $tenant:Pier}}

- rule: Each kind of member leaves a tenant once, with a record of its kind.
  settings: *harbour
  steps:
    - {post: users, username: lou, password: lou-password}
    - {post: tenants, tenantId: quay, name: Quay}
    - {post: groups, groupId: lou, name: Quay}
    - {post: roles, roleId: lou, name: Quay}
    - {post: mapping-rules, mappingRuleId: lou, name: Lou, claimName: sub, claimValue: lou}
    - {delete: tenants/none/users/lou, status: 404}
    - put: tenants/quay/users/lou
    - put: tenants/quay/groups/lou
    - put: tenants/quay/roles/lou
    - put: tenants/quay/mapping-rules/lou
    - delete: tenants/quay/users/lou
    - {delete: tenants/quay/users/lou, status: 404}
    - delete: tenants/quay/groups/lou
    - {delete: tenants/quay/groups/lou, status: 404}
    - delete: tenants/quay/roles/lou
    - {delete: tenants/quay/roles/lou, status: 404}
    - delete: tenants/quay/mapping-rules/lou
    - {delete: tenants/quay/mapping-rules/lou, status: 404}
    - records:
        TENANT ENTITY_REMOVED:
          - {tenantId: quay, entityId: lou, entityType: USER}
          - {tenantId: quay, entityId: lou, entityType: GROUP}
          - {tenantId: quay, entityId: lou, entityType: ROLE}
          - {tenantId: quay, entityId: lou, entityType: MAPPING_RULE}

- rule: Grants can be created without authentication.
  steps:
    - {post: users, username: mia, password: mia-password}
    - {post: authorizations, ownerType: USER, ownerId: mia, resourceType: RESOURCE, resourceId: "*",
        permissionTypes: [CREATE]}
    - records: {AUTHORIZATION CREATED: {ownerId: mia, resourceType: RESOURCE, resourceMatcher: ANY}}

- rule: A signal needs a permission on some process, even without receivers.
  differs: Zeebe accepts it (source only). In Skep a caller without rights cannot write to every partition.
  settings: *harbour
  steps:
    - {post: users, username: nia, password: nia-password}
    - {signal: horn, user: nia, status: 403}

- rule: An authorization on a user, group, role or mapping rule needs one that exists.
  settings: *harbour
  steps:
    - {post: users, username: jo, password: jo-password}
    - post: authorizations
      body: &onNobody {ownerType: USER, ownerId: jo, resourceType: USER, resourceId: nobody, permissionTypes: [READ]}
      status: 404
    - {post: authorizations, body: {<<: *onNobody, resourceType: GROUP}, status: 404}
    - {post: authorizations, body: {<<: *onNobody, resourceType: ROLE}, status: 404}
    - {post: authorizations, body: {<<: *onNobody, resourceType: MAPPING_RULE}, status: 404}
    - {post: authorizations, body: {<<: *onNobody, resourceId: admin}}
    - {post: authorizations, body: {<<: *onNobody, resourceType: ROLE, resourceId: rpa}}
