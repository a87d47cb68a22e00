- rule: A deleted process has no new instances, and its version number is not used again.
  model: &print start -> print
  steps:
    - &delete {post: resources/$definition:p/deletion}
    - order: [RESOURCE_DELETION DELETING, PROCESS DELETING, PROCESS DELETED, RESOURCE_DELETION DELETED]
    - records:
        PROCESS DELETED p: {version: 1, resourceName: model.bpmn, processDefinitionKey: $definition:p}
        RESOURCE_DELETION DELETED: {resourceKey: $definition:p}
    - {post: resources/$definition:p/deletion, status: 404}
    - {create: p, status: 404}
    - deploy: *print
    - {create: p, processDefinitionVersion: 1, status: 404}
    - {create: p, answer: {processDefinitionVersion: 2}}

- rule: The record of a deletion has the type and the id of its resource.
  model: *print
  steps:
    - *delete
    - records: {RESOURCE_DELETION DELETED: {resourceType: PROCESS_DEFINITION, resourceId: p}}

- rule: Deleting the latest version reopens the start events of the previous one.
  model: &starts |
    start -> print
    daily -> print
    order -> print
    news -> print
    low -> print
    daily: start cycle=R/P1D
    order: start message=order
    news: start signal=news
    low: start condition==stock<1
  steps:
    - deploy: {next.bpmn: *starts}
    - *delete
    - records:
        TIMER CANCELED: {processDefinitionKey: $definition:p, processInstanceKey: -1, elementInstanceKey: -1}
        MESSAGE_START_EVENT_SUBSCRIPTION DELETED: {processDefinitionKey: $definition:p}
        SIGNAL_SUBSCRIPTION DELETED: {processDefinitionKey: $definition:p, catchEventInstanceKey: -1}
    - create: p
    - clock: 1d
    - publish: order
    - signal: news
    - &low {post: conditionals/evaluation, variables: {stock: 0}}
    - records: {p ACTIVATED: [&old {version: 1}, *old, *old, *old, *old]}

- rule: Deleting an earlier version leaves the start events alone.
  model: *print
  steps:
    - deploy: *starts
    - post: resources/$definition:p#1/deletion
    - count: {TIMER CANCELED: 0, MESSAGE_START_EVENT_SUBSCRIPTION DELETED: 0, SIGNAL_SUBSCRIPTION DELETED: 0}
    - {create: p, answer: {processDefinitionVersion: 2}}

- rule: A deleted process with instances starts no more, and disappears when the last one ends or migrates.
  model: *starts
  steps:
    - create: p
    - create: p
    - *delete
    - clock: 1d
    - publish: order
    - signal: news
    - *low
    - deploy: "q: process\n  start -> print\n  start -> call\n  call: callActivity calls=p"
    - create: q
    - incidents: [call CALLED_ELEMENT_ERROR]
    - complete: print
    - count: {p ACTIVATED: 2, PROCESS DELETED: 0}
    - {migrate: p, map: {print: print}}
    - count: {PROCESS DELETED: 1}

- rule: A deleted process with instances is recorded as draining.
  model: *print
  steps:
    - create: p
    - *delete
    - count: {PROCESS DRAINING: 1, PROCESS DELETING: 0}

- rule: A creation refuses a draining version by its number.
  model: *print
  steps:
    - create: p
    - *delete
    - {create: p, processDefinitionVersion: 1, status: 409}
    - {create: p, processDefinitionVersion: 2, status: 404}

- rule: Migrating to a draining version is a conflict.
  model: *print
  steps:
    - create: p
    - deploy: *starts
    - create: p
    - *delete
    - {migrate: p#1, map: {print: print}, status: 409}

- rule: A draining version cannot be deleted again, with or without its history.
  model: *print
  steps:
    - create: p
    - *delete
    - {<<: *delete, status: 409}
    - {post: resources/$definition:p/deletion, deleteHistory: true, status: 409}

- rule: Start events pass over a draining version to the one before it.
  model: *starts
  steps:
    - deploy: {second.bpmn: *starts}
    - create: p
    - deploy: {third.bpmn: *starts}
    - post: resources/$definition:p#2/deletion
    - *delete
    - signal: news
    - records: {news ACTIVATED: [*old]}

- rule: A version tag selects the latest version that is not deleted.
  model: &tagged "p: process versionTag.value=gold\n  start -> print"
  steps:
    - deploy: {second.bpmn: *tagged}
    - deploy: {third.bpmn: *tagged}
    - deploy: |
        q: process
          start -> call
          call: callActivity calls=p calledElement.bindingType=versionTag calledElement.versionTag=gold
    - post: resources/$definition:p#1/deletion
    - create: q
    - *delete
    - complete: print
    - create: q
    - records: {p ACTIVATED: [{version: 3}, {version: 2}]}

- rule: A rule task uses the latest decision that is not deleted, and has an incident without one.
  model: "start -> rate\nrate: businessRuleTask calledDecision.decisionId=price calledDecision.resultVariable=price"
  steps:
    - deploy: {prices.dmn: "paper: 1\nprice: 1"}
    - deploy: {prices.dmn: "price: 2"}
    - deploy: {prices.dmn: "price: 3"}
    - post: resources/$drg:prices#2/deletion
    - create: p
    - post: resources/$drg:prices/deletion
    - create: p
    - variables: {p#1: {price: 3}, p#2: {price: 1}}
    - post: resources/$drg:prices#1/deletion
    - order: [DECISION DELETED paper, DECISION_REQUIREMENTS DELETED prices, RESOURCE_DELETION DELETED]
    - records:
        DECISION DELETED paper: {decisionKey: $decision:paper, decisionRequirementsKey: $drg:prices#1, version: 1}
        DECISION_REQUIREMENTS DELETED: {resourceName: prices.dmn, checksum: {not: ""}}
    - create: p
    - incidents: [rate CALLED_DECISION_ERROR]

- rule: Every kind of resource is deleted on every partition.
  settings: {ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3}
  model: {p.bpmn: *print, prices.dmn: "price: 1", proof.form: '{"id": "proof"}', fonts.txt: serif}
  steps:
    - *delete
    - post: resources/$drg:prices/deletion
    - post: resources/$form:proof/deletion
    - post: resources/$resource:fonts.txt/deletion
    - count: {PROCESS DELETED: 3, DECISION DELETED: 3, FORM DELETED: 3, RESOURCE DELETED: 3}
    - records: {FORM DELETED proof: {formKey: $form:proof, version: 1, resourceName: proof.form}}

- rule: Only the latest version that is neither draining nor deleted has start events.
  model: &starts6 |
    start -> bake
    tick: start cycle=R/PT1H
    order: start message=order
    bell: start signal=bell
    low: start condition==stock<3
  steps:
    - deploy: {b.bpmn: *starts6}
    - deploy: {c.bpmn: *starts6}
    - create: p
    - post: resources/$definition:p#3/deletion
    - post: resources/$definition:p#2/deletion
    - clock: 1h
    - publish: order
    - signal: bell
    - &low6 {post: conditionals/evaluation, variables: {stock: 1}}
    - deploy: {c.bpmn: *starts6}
    - clock: 1h
    - publish: order
    - signal: bell
    - *low6
    - records:
        tick COMPLETED: &versions [{version: 1}, {version: 4}]
        order COMPLETED: *versions
        bell COMPLETED: *versions
        low COMPLETED: *versions

- rule: A new version closes the start events that an old one got back from a draining version without any.
  model: *starts6
  steps:
    - deploy: start -> bake
    - create: p
    - &delete6 {post: resources/$definition:p/deletion}
    - deploy: start -> bake
    - clock: 1h
    - publish: order
    - signal: bell
    - *low6
    - count: {p ACTIVATED: 1, PROCESS CREATED: 3}

- rule: A creation by id passes over draining versions, and finds nothing if all are draining.
  model: start -> bake
  steps:
    - deploy: start -> knead
    - create: p
    - *delete6
    - {create: p, answer: {processDefinitionVersion: 1}}
    - post: resources/$definition:p#1/deletion
    - {create: p, status: 404}

- rule: No binding calls a draining version, which is deleted when its last called instance ends.
  model:
    oven.bpmn: "oven: process versionTag.value=hot\n  start -> bake"
    p.bpmn: |
      start -> first
      start -> knead -> latest
      knead -> bound
      knead -> tagged
      first: callActivity calls=oven
      latest: callActivity calls=oven
      bound: callActivity calls=oven calledElement.bindingType=deployment
      tagged: callActivity calls=oven calledElement.bindingType=versionTag calledElement.versionTag=hot
  steps:
    - create: p
    - post: resources/$definition:oven/deletion
    - complete: knead
    - incidents: [latest CALLED_ELEMENT_ERROR, bound CALLED_ELEMENT_ERROR, tagged CALLED_ELEMENT_ERROR]
    - complete: bake
    - order: [oven COMPLETED, PROCESS DELETED oven]

- rule: A process without instances is recorded as draining too, and at last as fully deleted.
  model: start
  steps:
    - *delete6
    - order: [RESOURCE_DELETION DELETING, PROCESS DRAINING, PROCESS DELETED, RESOURCE_DELETION DELETED]
    - count: {PROCESS FULLY_DELETED: 1}

- rule: The history of a deleted process stays, and can be deleted later.
  differs: Zeebe also removes the definition from searches. In Skep, audit entries still refer to it.
  model: start
  steps:
    - create: p
    - *delete6
    - get: process-instances/$element:p
    - {post: resources/$definition:p/deletion, deleteHistory: true,
        answer: {batchOperation: {batchOperationType: DELETE_PROCESS_INSTANCE}}}
    - &done {until: BATCH_OPERATION_LIFECYCLE_MANAGEMENT COMPLETED}
    - {get: process-instances/$element:p, status: 404}
    - {get: process-definitions/$definition:p, answer: {state: DELETED}}

- rule: A deletion with history records each instance, and then the definition.
  model: start
  steps:
    - create: p
    - {post: resources/$definition:p/deletion, deleteHistory: true}
    - *done
    - records:
        HISTORY_DELETION DELETED:
          - {resourceKey: $element:p, resourceType: PROCESS_INSTANCE}
          - {resourceKey: $definition:p, resourceType: PROCESS_DEFINITION}

- rule: The evaluations of a deleted decision file stay, and can be deleted later.
  model: {recipe.dmn: "flour: 500"}
  steps:
    - {post: decision-definitions/evaluation, decisionDefinitionId: flour}
    - post: resources/$drg:recipe/deletion
    - {post: decision-instances/search, answer: {page: {totalItems: 1}}}
    - {post: resources/$drg:recipe/deletion, deleteHistory: true, as: again}
    - *done
    - {get: batch-operations/$answer:again.batchOperation.batchOperationKey, answer: {state: COMPLETED}}
    - {post: decision-instances/search, answer: {items: []}}

- rule: A version that got its start events from a draining one hands them on when it is deleted.
  model: &kilnModel |
    start -> fire
    daily: start cycle=R/P1D
    order: start message=order
    order -> fire
  steps:
    - &kilnSecond {deploy: {second.bpmn: *kilnModel}}
    - deploy: {third.bpmn: *kilnModel}
    - create: p
    - post: resources/$definition:p#3/deletion
    - post: resources/$definition:p#2/deletion
    - publish: order
    - clock: 24h
    - records: {daily COMPLETED: [{version: 1}], order COMPLETED: [{version: 1}]}

- rule: A message that waited for an instance of a draining version starts the version before it.
  model: *kilnModel
  steps:
    - *kilnSecond
    - &kilnOrder {publish: order, timeToLive: 60000}
    - *kilnOrder
    - post: resources/$definition:p#2/deletion
    - complete: fire
    - records: {order COMPLETED: [{version: 2}, {version: 1}]}

- rule: A call of the latest version passes over a draining one.
  model: *kilnModel
  steps:
    - *kilnSecond
    - create: p
    - post: resources/$definition:p#2/deletion
    - deploy: "shop: process\n  start -> make\n  make: callActivity calls=p"
    - create: shop
    - records: {fire ACTIVATED: [{version: 2}, {version: 1}]}

- rule: An instance of a draining version continues after the incident of its start listener.
  model: "p: process listener:start==kind\n  start -> fire"
  steps:
    - create: p
    - post: resources/$definition:p/deletion
    - {set: p, variables: {kind: heat}}
    - resolve: p
    - complete: heat
    - jobs: [fire]
