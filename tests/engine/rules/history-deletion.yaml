- rule: The history of an instance can be deleted only after its end.
  model: start -> file
  steps:
    - create: p
    - {post: process-instances/$element:p/deletion, status: 409}
    - complete: file
    - post: process-instances/$element:p/deletion
    - &instance {records: {HISTORY_DELETION DELETED: [{resourceKey: $element:p, resourceType: PROCESS_INSTANCE}]}}

- rule: A batch records the deletion of each ended instance.
  model: start
  steps:
    - create: p
    - {post: process-instances/deletion, filter: {processDefinitionId: p}}
    - &done {until: BATCH_OPERATION_LIFECYCLE_MANAGEMENT COMPLETED}
    - *instance

- rule: An evaluation of decisions is deleted by its key, alone or in a batch.
  model: {d.dmn: "shelf: 1\nroom shelf: shelf + 1"}
  steps:
    - {post: decision-definitions/evaluation, decisionDefinitionId: room, as: first}
    - {post: decision-definitions/evaluation, decisionDefinitionId: room, as: second}
    - post: decision-instances/$answer:first.decisionEvaluationKey/deletion
    - {post: decision-instances/deletion, filter: {decisionDefinitionId: room}}
    - *done
    - records:
        HISTORY_DELETION DELETED:
          - {resourceKey: $answer:first.decisionEvaluationKey, resourceType: DECISION_INSTANCE}
          - {resourceKey: $answer:second.decisionEvaluationKey, resourceType: DECISION_INSTANCE}

- rule: The history of a deleted process needs its tenant and the permission to delete it.
  settings:
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - {post: tenants, tenantId: park, name: Park}
    - {post: users, username: uma, password: uma-password}
    - put: tenants/park/users/admin
    - {deploy: start, tenantId: park}
    - {create: p, tenantId: park}
    - post: resources/$definition:p/deletion
    - &erase {post: resources/$definition:p/deletion, deleteHistory: true, user: uma, status: 404}
    - put: tenants/park/users/uma
    - {<<: *erase, status: 403}
    - {post: authorizations, ownerType: USER, ownerId: uma, resourceType: RESOURCE, resourceId: p,
        permissionTypes: [DELETE_PROCESS]}
    - {<<: *erase, status: 200}
    - until: BATCH_OPERATION_LIFECYCLE_MANAGEMENT COMPLETED
    - {get: process-instances/$element:p, status: 404}
    - records: {HISTORY_DELETION DELETED: {resourceType: PROCESS_DEFINITION, tenantId: park}}
