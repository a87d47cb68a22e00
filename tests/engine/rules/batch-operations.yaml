- rule: A batch resolves incidents of elements, and those of jobs after giving them a retry.
  model: "start -> and -> wash\nand -> dry\ndry: job job==dryer"
  steps:
    - create: p
    - {fail: wash, retries: 0}
    - {set: p, variables: {dryer: spin}}
    - {post: process-instances/incident-resolution, filter: &all {processDefinitionId: p}}
    - {activate: spin, requestTimeout: 20000}
    - {activate: wash, requestTimeout: 20000, answer: {jobs: [{elementId: wash}]}}
    - incidents: []

- rule: A batch moves tokens, and leaves an instance alone if its move is rejected.
  model: start -> wash -> dry
  steps:
    - create: p
    - post: process-instances/modification
      filter: *all
      moveInstructions: [{sourceElementId: wash, targetElementId: iron}]
    - post: process-instances/modification
      filter: *all
      moveInstructions: [{sourceElementId: wash, targetElementId: dry}]
    - {activate: dry, requestTimeout: 20000}
    - active: [p, dry]

- rule: An unknown batch is neither suspended nor resumed.
  model: start
  steps:
    - {post: batch-operations/$definition:p/suspension, status: 404}
    - {post: batch-operations/$definition:p/resumption, status: 404}

- rule: A batch moves each token within its own iteration.
  model: "start -> load\nload: subProcess each==[1,2]\n  start2 -> wash -> dry"
  steps:
    - create: p
    - post: process-instances/modification
      filter: *all
      moveInstructions: [{sourceElementId: wash, targetElementId: dry}]
    - {activate: dry, requestTimeout: 20000}
    - records: {dry ACTIVATED: [{flowScopeKey: $element:load#2}, {flowScopeKey: $element:load#3}]}

- rule: A batch updates the priority and retries of open jobs, which are then activated by age.
  model: "start -> wash\nwash: job jobPriorityDefinition.priority==rank"
  steps:
    - {create: p, variables: {rank: 1}}
    - {create: p, variables: {rank: 2}}
    - {create: p, variables: {rank: 3}}
    - complete: wash
    - {post: jobs/batch-update, filter: {type: wash}, changeset: {}, status: 400}
    - {post: jobs/batch-update, filter: {type: wash}, changeset: {priority: 0, retries: 9}, as: batch}
    - &done {until: BATCH_OPERATION_LIFECYCLE_MANAGEMENT COMPLETED}
    - {get: &batch batch-operations/$answer:batch.batchOperationKey, answer: {operationsTotalCount: 2}}
    - count: {JOB PRIORITY_UPDATED: 2}
    - {activate: wash, answer: {jobs: [{jobKey: $job:wash#2, retries: 9}, {jobKey: $job:wash#3, priority: 0}]}}

- rule: A batch needs a filter, and completes if nothing matches.
  steps:
    - {post: process-instances/cancellation, status: 400}
    - {post: process-instances/cancellation, filter: &all6 {processDefinitionId: p}}
    - *done
    - count: {BATCH_OPERATION_CREATION CREATED: 1}

- rule: A batch migrates the instances that fit its plan, and completes despite the others.
  model: start -> wash -> dry
  steps:
    - create: p
    - create: p
    - complete: wash
    - deploy: start -> rinse
    - post: process-instances/migration
      filter: *all6
      migrationPlan:
        targetProcessDefinitionKey: $definition:p
        mappingInstructions: [{sourceElementId: wash, targetElementId: rinse}]
    - *done
    - active: [p, p, dry, rinse]
    - count: {"!PROCESS_INSTANCE_MIGRATION MIGRATE": 1}

- rule: A batch cancels active and suspended instances, and leaves out ended and called ones.
  model: &called
    p.bpmn: "start -> send\nsend: callActivity calls=q"
    q.bpmn: "q: process\n  start -> wash"
  steps:
    - create: p
    - complete: wash
    - create: p
    - create: p
    - post: process-instances/$element:p/suspension
    - {post: process-instances/cancellation, filter: {processDefinitionVersion: 1}, as: batch}
    - *done
    - active: []
    - {get: *batch, answer: {operationsTotalCount: 2, operationsFailedCount: 0}}

- rule: A batch suspends called instances too, and leaves out those that are suspended.
  model: *called
  steps:
    - create: p
    - post: process-instances/$element:p/suspension
    - {post: process-instances/suspension, filter: {processDefinitionVersion: 1}, as: batch}
    - *done
    - {get: *batch, answer: {operationsTotalCount: 1}}
    - {post: process-instances/resumption, filter: {processDefinitionId: q}}
    - until: PROCESS_INSTANCE RESUMED q
    - count: {PROCESS_INSTANCE RESUMED p: 0}

- rule: A suspended instance is a failed item of a batch that moves tokens.
  differs: Zeebe selects only active instances. A failed item shows that the instance was not changed.
  model: start -> wash -> dry
  steps:
    - create: p
    - post: process-instances/$element:p/suspension
    - post: process-instances/modification
      filter: *all6
      moveInstructions: [{sourceElementId: wash, targetElementId: dry}]
      as: batch
    - *done
    - {get: *batch, answer: {operationsFailedCount: 1}}

- rule: A batch without items records no chunk.
  steps:
    - {post: process-instances/cancellation, filter: *all6}
    - *done
    - count: {BATCH_OPERATION_CHUNK CREATED: 0}

- rule: A batch is created on every partition, and completes once.
  settings: &laundries
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
  model: start -> wash
  steps:
    - create: p
    - create: p
    - create: p
    - {post: process-instances/cancellation, filter: {processDefinitionId: p}}
    - until: BATCH_OPERATION_LIFECYCLE_MANAGEMENT COMPLETED
    - active: []
    - count: {BATCH_OPERATION_CREATION CREATED: 3, BATCH_OPERATION_LIFECYCLE_MANAGEMENT COMPLETED: 1}

- rule: The leading partition records the end of each part of a batch.
  differs: In Zeebe the other partitions record theirs too. In Skep each part counts once.
  settings: *laundries
  steps:
    - {post: process-instances/cancellation, filter: {processDefinitionId: p}}
    - until: BATCH_OPERATION_LIFECYCLE_MANAGEMENT COMPLETED
    - count: {BATCH_OPERATION_PARTITION_LIFECYCLE PARTITION_COMPLETED: 3}

- rule: A batch can move a token to an exclusive join, from which it continues.
  model: |
    start -> xor -[= dirty]-> wash -> xor2 -> dry
    xor -[default]-> xor2
  steps:
    - {create: p, variables: {dirty: true}}
    - post: process-instances/modification
      filter: {processDefinitionId: p}
      moveInstructions: [{sourceElementId: wash, targetElementId: xor2}]
    - until: BATCH_OPERATION_LIFECYCLE_MANAGEMENT COMPLETED
    - active: [p, dry]
