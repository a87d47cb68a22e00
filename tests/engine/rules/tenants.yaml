- rule: Each tenant has its own versions, and its records name it.
  settings: &tenants
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_USERS_1_USERNAME: wes
    CAMUNDA_SECURITY_INITIALIZATION_USERS_1_PASSWORD: wes-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_1: wes
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_TENANTID: east
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_NAME: East
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_TENANTID: west
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_NAME: West
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_USERS_1: wes
  steps:
    - &shop
      deploy: &files
        shop.bpmn: &sale |
          start -> and -> rate
          and -> order
          and -> sign
          rate: businessRuleTask calledDecision.decisionId=tax calledDecision.resultVariable=tax
          order: callActivity calls=child
          sign: user formDefinition.formId=receipt
        child.bpmn: "child: process\n  start -> pack"
        taxes.dmn: "tax: 7"
        receipt.form: '{"id": "receipt"}'
      tenantId: east
    - {deploy: *files, tenantId: west}
    - &create {create: p, tenantId: east}
    - {set: p, variables: {tax: 8}}
    - post: resources/$drg:taxes#1/deletion
    - post: resources/$form:receipt#1/deletion
    - records:
        PROCESS CREATED p: &both [{tenantId: east, version: 1}, {tenantId: west, version: 1}]
        DECISION CREATED: *both
        FORM CREATED: *both
        pack ACTIVATED: &east {tenantId: east}
        VARIABLE CREATED: *east
        VARIABLE UPDATED: *east
        USER_TASK CREATED: {tenantId: east, formKey: $form:receipt#1}
        DECISION_EVALUATION EVALUATED: {tenantId: east, evaluatedDecisions: [*east]}
        RESOURCE_DELETION DELETED: [*east, *east]

- rule: Processes, decisions and forms of another tenant are not found.
  settings: *tenants
  steps:
    - *shop
    - {create: p, tenantId: west, status: 404}
    - {deploy: *sale, tenantId: west}
    - {create: p, tenantId: west}
    - incidents: [rate CALLED_DECISION_ERROR, order CALLED_ELEMENT_ERROR, sign FORM_NOT_FOUND]
    - records: {INCIDENT CREATED: &west {tenantId: west}}
    - {migrate: p, to: p#1, map: {rate: rate, order: order, sign: sign}, status: 404}
    - {post: decision-definitions/evaluation, decisionDefinitionId: tax, tenantId: east, answer: *east}
    - {post: decision-definitions/evaluation, decisionDefinitionId: tax, tenantId: west, status: 404}

- rule: The keys of a tenant are unknown to those who are not its members.
  settings: *tenants
  steps:
    - *shop
    - *create
    - {cancel: p, user: wes, status: 404}
    - {modify: p, activateInstructions: [{elementId: rate}], user: wes, status: 404}
    - {migrate: child, to: child, map: {pack: pack}, user: wes, status: 404}
    - {set: p, variables: {tax: 0}, user: wes, status: 404}
    - {post: process-instances/$element:p/resumption, user: wes, status: 404}
    - {post: resources/$definition:p/deletion, user: wes, status: 404}
    - {modify: p, activateInstructions: [{elementId: rate}]}
    - cancel: p

- rule: Only a member of all named tenants activates jobs.
  differs: Zeebe rejects the request as UNAUTHORIZED. The caller is authenticated, so Skep answers 403.
  settings: *tenants
  steps:
    - {activate: pack, tenantIds: [west, east], user: wes, status: 403}

- rule: Broadcast and thrown signals stay in their tenant.
  settings: *tenants
  steps:
    - deploy: &signals |
        open -> wait -> sell
        open: start signal=open
        wait: catch signal=bell
        closing: boundary on=sell signal=closing
        closing -> lock -> sweep
        lock: throw signal=locked
        night: eventSubProcess
          locked: start signal=locked
      tenantId: east
    - {deploy: *signals, tenantId: west}
    - {signal: open, tenantId: west}
    - {signal: open, tenantId: east}
    - {signal: bell, tenantId: east}
    - {signal: closing, tenantId: east}
    - records: {p ACTIVATED: [*west, *east], locked ACTIVATED: [*east], SIGNAL BROADCASTED locked: *east}
    - active: [p, wait]

- rule: Timers keep their tenant, and a deployment or deletion replaces only the start timers of its own.
  settings: *tenants
  steps:
    - deploy: &timers |
        daily -> sell
        daily: start cycle=R/P1D
        hourly: boundary on=sell cycle=R/PT1H nonInterrupting
        hourly -> end
      tenantId: east
    - {deploy: *timers, tenantId: west}
    - post: resources/$definition:p/deletion
    - {deploy: start, tenantId: east}
    - post: resources/$definition:p/deletion
    - clock: 1d
    - clock: 1h
    - cancel: p
    - records:
        TIMER CREATED: [*east, *west, *east, *east, *east, *east]
        TIMER TRIGGERED: [*east, *east]
        TIMER CANCELED: [*west, *east, *east]
        daily COMPLETED: [*east]

- rule: A cluster variable's name is unique only within its tenant.
  settings: *tenants
  steps:
    - {post: cluster-variables/global, name: vat, value: 1}
    - {post: cluster-variables/tenants/east, name: vat, value: 2}
    - {post: cluster-variables/tenants/east, name: vat, value: 3, status: 409}
    - {delete: cluster-variables/tenants/west/vat, status: 404}
    - {post: cluster-variables/tenants/west, name: vat, value: 3}
    - delete: cluster-variables/tenants/east/vat
    - records: {CLUSTER_VARIABLE DELETED: *east}

- rule: A cluster variable of a tenant that does not exist is forbidden.
  differs: Zeebe answers 404. Skep's answer does not reveal which tenants exist.
  settings: *tenants
  steps:
    - {post: cluster-variables/tenants/south, name: vat, value: 1, status: 403}

- rule: An activation of ad-hoc elements needs the tenant, and the permission to update the instance.
  settings: &secured
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - &port {post: tenants, tenantId: port, name: Port}
    - {post: users, username: ida, password: ida-password, name: Ida, email: ida@example.org}
    - put: tenants/port/users/admin
    - {deploy: "start -> dock\ndock: adHocSubProcess\n  moor", tenantId: port}
    - {create: p, tenantId: port}
    - {post: authorizations, ownerType: USER, ownerId: ida, resourceType: PROCESS_DEFINITION, resourceId: p,
        permissionTypes: [UPDATE_PROCESS_INSTANCE]}
    - {post: &docking element-instances/ad-hoc-activities/$element:dock/activation, elements: [{elementId: moor}],
        user: ida, status: 404}
    - put: tenants/port/users/ida
    - {post: *docking, elements: [{elementId: moor}], user: ida}
    - jobs: [moor]

- rule: An update of a cluster variable does not find one of another scope.
  settings: *secured
  steps:
    - *port
    - put: tenants/port/users/admin
    - {post: cluster-variables/global, name: tide, value: 1}
    - {post: cluster-variables/tenants/port, name: berths, value: 2}
    - {put: cluster-variables/tenants/port/tide, value: 3, status: 404}
    - {put: cluster-variables/global/berths, value: 3, status: 404}

- rule: The rejected migration of a called instance names its tenant and its root.
  settings: &tenants8
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_USERS_1_USERNAME: wes
    CAMUNDA_SECURITY_INITIALIZATION_USERS_1_PASSWORD: wes-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_1: wes
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_TENANTID: east
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_NAME: East
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_TENANTID: west
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_NAME: West
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_USERS_1: wes
  steps:
    - &kiln8
      deploy: {p.bpmn: "start -> load\nload: callActivity calls=kiln", kiln.bpmn: "kiln: process\n  start -> fire"}
      tenantId: east
    - {create: p, tenantId: east}
    - {migrate: kiln, to: kiln, map: {start: start}, status: 409}
    - {migrate: kiln, to: 2251799813999999, map: {fire: fire}, status: 404}
    - records:
        "!PROCESS_INSTANCE_MIGRATION MIGRATE":
          [&east8 {tenantId: east, rootProcessInstanceKey: $element:p}, {tenantId: east}]

- rule: A forbidden resumption is recorded with the tenant and the root of its instance.
  settings: *tenants8
  steps:
    - *kiln8
    - {create: p, tenantId: east}
    - {post: users, username: una, password: una-password}
    - put: tenants/east/users/una
    - {post: process-instances/$element:p/resumption, user: una, status: 403}
    - records: {"!PROCESS_INSTANCE RESUME": *east8}

- rule: Every kind of element with a job keeps the tenant of its process.
  settings:
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - {post: tenants, tenantId: park, name: Park}
    - put: tenants/park/users/admin
    - deploy: |
        start -> a -> b -> c -> d -> e
        a: sendTask job=a
        b: scriptTask job=b
        c: businessRuleTask job=c
        d: throw message=m job=d
        e: end message=m job=e
      tenantId: park
    - {create: p, tenantId: park}
    - complete: a
    - complete: b
    - complete: c
    - complete: d
    - complete: e
    - records:
        {a ACTIVATING: &park {tenantId: park}, b COMPLETED: *park, c COMPLETED: *park, d COMPLETED: *park,
          e COMPLETED: *park, p COMPLETED: *park}

- rule: A version tag selects a version of the requested tenant.
  settings: &loomTenants
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_USERS_1_USERNAME: wes
    CAMUNDA_SECURITY_INITIALIZATION_USERS_1_PASSWORD: wes-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_1: wes
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_TENANTID: east
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_NAME: East
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_TENANTID: west
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_NAME: West
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_USERS_1: wes
  steps:
    - {deploy: "p: process versionTag.value=wool\n  start -> spin", tenantId: east}
    - {deploy: "p: process versionTag.value=wool\n  start -> weave", tenantId: west}
    - {create: p, processDefinitionVersionTag: wool, tenantId: east}
    - {create: p, processDefinitionVersionTag: wool, tenantId: west}
    - records: {JOB CREATED: [{type: spin, tenantId: east}, {type: weave, tenantId: west}]}

- rule: The rejected cancellation of a called instance names its tenant and its root, at any depth.
  settings: *loomTenants
  steps:
    - &loomCalls
      deploy:
        p.bpmn: "start -> order\norder: callActivity calls=cloth"
        cloth.bpmn: "cloth: process\n  start -> fetch\n  fetch: callActivity calls=yarn"
        yarn.bpmn: "yarn: process\n  start -> spin"
      tenantId: east
    - {create: p, tenantId: east}
    - {cancel: cloth, status: 409}
    - {cancel: yarn, status: 409}
    - records:
        "!PROCESS_INSTANCE CANCEL": [&loomRoot {tenantId: east, rootProcessInstanceKey: $element:p}, *loomRoot]

- rule: A modification that is rejected for an unknown element, key or scope names its tenant and its root.
  settings: *loomTenants
  steps:
    - *loomCalls
    - {create: p, tenantId: east}
    - {modify: p, activateInstructions: [{elementId: dye}], status: 400}
    - {modify: p, terminateInstructions: [{elementInstanceKey: "77"}], status: 400}
    - {modify: p, activateInstructions: [{elementId: order, ancestorElementInstanceKey: "77"}], status: 400}
    - modify: p
      activateInstructions: [{elementId: order, variableInstructions: [{scopeId: dye, variables: {ply: 2}}]}]
      status: 400
    - {modify: cloth, activateInstructions: [{elementId: dye}], status: 400}
    - records: {"!PROCESS_INSTANCE_MODIFICATION MODIFY": [*loomRoot, *loomRoot, *loomRoot, *loomRoot, *loomRoot]}

- rule: Only a member of its tenant gives an instance a business id or suspends it.
  settings: &harbour
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_USERS_1_USERNAME: wes
    CAMUNDA_SECURITY_INITIALIZATION_USERS_1_PASSWORD: wes-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_1: wes
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_TENANTID: east
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_NAME: East
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_0_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_TENANTID: west
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_NAME: West
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_USERS_0: admin
    CAMUNDA_SECURITY_INITIALIZATION_TENANTS_1_USERS_1: wes
  steps:
    - {deploy: start -> load, tenantId: east}
    - {create: p, tenantId: east}
    - {post: process-instances/$element:p/business-id-assignment, businessId: b, user: wes, status: 404}
    - {post: process-instances/$element:p/suspension, user: wes, status: 404}
    - {post: process-instances/$element:p/business-id-assignment, businessId: b}
    - post: process-instances/$element:p/suspension
    - records: {PROCESS_INSTANCE_BUSINESS_ID ASSIGNED: {businessId: b, tenantId: east}}
    - count: {PROCESS_INSTANCE SUSPENDED: 1}

- rule: A file is found only by the members of its tenant.
  settings: *harbour
  steps:
    - {deploy: {a.rpa: '{"id": "moor", "versionTag": "new"}'}, tenantId: east}
    - get: resources/$resource:moor
      answer: {resourceId: moor, resourceName: a.rpa, version: 1, versionTag: new, tenantId: east}
    - {get: resources/$resource:moor, user: wes, status: 404}
    - {get: resources/$resource:moor/content, user: wes, status: 404}

- rule: A member of a tenant evaluates its decision only with the permission.
  settings: *harbour
  steps:
    - {deploy: {fees.dmn: "fee: 4"}, tenantId: east}
    - {post: users, username: ned, password: ned-password}
    - put: tenants/east/users/ned
    - post: decision-definitions/evaluation
      body: {decisionDefinitionKey: $decision:fee, tenantId: east}
      user: ned
      status: 403
    - {post: authorizations, ownerType: USER, ownerId: ned, resourceType: DECISION_DEFINITION, resourceId: fee,
        permissionTypes: [CREATE_DECISION_INSTANCE]}
    - post: decision-definitions/evaluation
      body: {decisionDefinitionKey: $decision:fee, tenantId: east}
      user: ned
      answer: {output: "4"}

- rule: A signal for a tenant is forbidden to a user outside it.
  settings: *harbour
  steps:
    - {deploy: "horn -> load\nhorn: start signal=horn", tenantId: east}
    - {signal: horn, tenantId: east, user: wes, status: 403}
    - active: []

- rule: A user has the tenants and roles of its groups, and the default tenant only as a member.
  settings: *harbour
  steps:
    - {post: users, username: oda, password: oda-password}
    - {post: groups, groupId: dockers, name: Dockers}
    - {post: roles, roleId: loader, name: Loader}
    - put: groups/dockers/users/oda
    - put: tenants/east/groups/dockers
    - {post: authorizations, ownerType: ROLE, ownerId: loader, resourceType: RESOURCE, resourceId: "*",
        permissionTypes: [CREATE]}
    - {deploy: start, tenantId: east, user: oda, status: 403}
    - put: roles/loader/groups/dockers
    - {deploy: start, tenantId: east, user: oda}
    - {deploy: start, tenantId: <default>, user: oda, status: 403}
    - put: tenants/%3Cdefault%3E/users/oda
    - {deploy: start, tenantId: <default>, user: oda}

- rule: A tenant is deleted with the permission for its id, and its members lose access at once.
  settings: *harbour
  steps:
    - {post: users, username: pat, password: pat-password}
    - {post: authorizations, ownerType: USER, ownerId: pat, resourceType: PROCESS_DEFINITION, resourceId: "*",
        permissionTypes: [UPDATE_PROCESS_INSTANCE]}
    - {post: tenants, tenantId: dock, name: Dock}
    - {delete: tenants/dock, user: pat, status: 403}
    - put: tenants/dock/users/pat
    - {signal: horn, tenantId: dock, user: pat}
    - {post: authorizations, ownerType: USER, ownerId: pat, resourceType: TENANT, resourceId: dock,
        permissionTypes: [DELETE]}
    - {delete: tenants/dock, user: pat}
    - {signal: horn, tenantId: dock, user: pat, status: 403}
