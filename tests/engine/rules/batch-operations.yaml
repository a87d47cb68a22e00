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
