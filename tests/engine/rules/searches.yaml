- rule: The audit log names who completed a job-based user task, and who ordered a batch item.
  settings: &signedIn
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
    CAMUNDA_MCP_ENABLED: true
  model: |
    start -> score -> approve -> pay
    approve: userTask
  steps:
    - create: p
    - complete: score
    - complete: approve
    - {post: audit-logs/search, filter: {operationType: COMPLETE},
        answer: {items: [{actorId: admin, jobKey: $job:approve, category: USER_TASKS}]}}
    - {post: process-instances/cancellation, filter: {processDefinitionId: p}}
    - until: p TERMINATED
    - {post: audit-logs/search, filter: {operationType: CANCEL},
        answer: {items: [{actorId: admin, actorType: USER, batchOperationType: CANCEL_PROCESS_INSTANCE}]}}

- rule: The audit log and the records name the MCP tool of a command.
  settings: *signedIn
  model: start -> pay
  steps:
    - &call {post: /mcp/cluster, jsonrpc: "2.0", id: 1, method: tools/call,
        params: {name: createProcessInstance, arguments: {processDefinitionId: p}}}
    - {post: audit-logs/search, filter: {inboundChannelType: MCP},
        answer: {items: [{actorId: admin, inboundChannelToolName: createProcessInstance}]}}
    - records: {PROCESS_INSTANCE_CREATION CREATED: {requestChannelType: MCP, requestToolName: createProcessInstance}}

- rule: An anonymous caller of an MCP tool is no client.
  settings: {CAMUNDA_MCP_ENABLED: true}
  model: start -> pay
  steps:
    - *call
    - {post: audit-logs/search, filter: {inboundChannelType: MCP},
        answer: {items: [{actorId: null, actorType: UNKNOWN}]}}

- rule: A task is found by the variables of the sub-processes around it, and not of those beside it.
  model: |
    start -> visit
    visit: subProcess each='=["Graz", "Linz"]' item=town
      start2 -> inner
      inner: subProcess
        start3 -> call
        call: user
  steps:
    - create: p
    - {post: user-tasks/search, filter: {subProcessVariables: [{name: town, value: '"Graz"'}]},
        answer: {items: [{userTaskKey: $task:call#1}]}}
