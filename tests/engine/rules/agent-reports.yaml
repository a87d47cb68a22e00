- rule: A new agent has the merged settings of its first items, no usage, and the version and root of its instance.
  model:
    p.bpmn: "start -> ask\nask: callActivity calls=desk"
    desk.bpmn: "desk: process versionTag.value=may\n  start -> guide\n  guide: job agentDefinition.agentType=external"
  steps:
    - create: p
    - &lease {activate: guide, withLease: true, as: held}
    - post: agent-instances
      body:
        <<: &first
          elementInstanceKey: $answer:held.jobs.0.elementInstanceKey
          jobKey: $answer:held.jobs.0.jobKey
          jobLeaseToken: &token $answer:held.jobs.0.jobLeaseToken
        history:
          - &setup
            <<: &wish
              historyItemId: wish
              loopIteration: 1
              role: USER
              producedAt: 2031-01-06T00:00:00Z
              content: &text [{contentType: TEXT, text: Plan a walk.}]
            historyItemId: setup
            role: CONFIGURATION
            model: small
            provider: local
            systemPrompt: *text
          - &gear
            <<: *wish
            historyItemId: gear
            role: CONFIGURATION
            tools: [{name: map}]
            limits: &limits {maxTokens: 900, maxModelCalls: 4, maxToolCalls: 6}
          - *wish
    - cancel: p
    - records:
        AGENT_INSTANCE CREATED:
          bpmnProcessId: desk
          processInstanceKey: $element:desk
          rootProcessInstanceKey: $element:p
          processDefinitionVersion: 1
          processDefinitionVersionTag: may
          agentDefinitionKey: $agent_definition:guide
          elementInstanceKeys: [$element:guide]
          definition: {model: small, systemPrompt: *text}
          tools: [{name: map}]
          limits: *limits
          metrics: {inputTokens: 0, outputTokens: 0, modelCalls: 0, toolCalls: 0}
          changedAttributes: []
        AGENT_HISTORY COMMITTED: [{historyItemId: setup, content: []}, {historyItemId: gear}]
        AGENT_HISTORY DISCARDED:
          - {historyItemId: wish, agentInstanceKey: $agent_instance:guide, elementInstanceKey: $element:guide}

- rule: Parallel iterations can each have an agent, and then cannot report for the other.
  model: &pair "start -> guide\nguide: job agentDefinition.agentType=aiAgentTask each==[1,2]"
  steps:
    - create: p
    - *lease
    - &begin {post: agent-instances, body: {<<: *first, history: [*setup]}}
    - post: agent-instances
      body:
        <<: &second
          elementInstanceKey: $answer:held.jobs.1.elementInstanceKey
          jobKey: $answer:held.jobs.1.jobKey
          jobLeaseToken: $answer:held.jobs.1.jobLeaseToken
        history: [*setup]
    - {patch: &agent agent-instances/$agent_instance:guide, body: &idle {<<: *first, status: IDLE}, status: 409}
    - cancel: p
    - records: {AGENT_INSTANCE COMPLETED: [{status: COMPLETED}, {status: COMPLETED}]}

- rule: An agent that returns to an earlier iteration lists it once.
  model: *pair
  steps:
    - create: p
    - *lease
    - *begin
    - &retry {fail: guide, retries: 1, jobLeaseToken: *token}
    - {patch: *agent, body: {<<: *second, status: TOOL_CALLING}}
    - {fail: guide#2, retries: 1, jobLeaseToken: $answer:held.jobs.1.jobLeaseToken}
    - {<<: *lease, maxJobsToActivate: 1}
    - {patch: *agent, body: *idle}
    - records:
        AGENT_INSTANCE UPDATED:
          {elementInstanceKey: $element:guide#2, elementInstanceKeys: [$element:guide#2, $element:guide#3]}

- rule: A repeated item is answered with its first key, in the order of the request, and its content is ignored.
  model: &single "start -> guide\nguide: job agentDefinition.agentType=aiAgentTask"
  steps:
    - create: p
    - *lease
    - *begin
    - {patch: *agent, body: {<<: *first, history: [*wish, *gear]}}
    - patch: *agent
      body:
        <<: *first
        history:
          - {<<: *gear, tools: [{name: boat}]}
          - {<<: *wish, historyItemId: route, role: TOOL_RESULT, metrics: {outputTokens: 9}}
          - {<<: *wish, metrics: {outputTokens: 50}}
      answer:
        createdHistory:
          - {isDuplicate: true, historyItemKey: "$agent_history:#3"}
          - {isDuplicate: false, historyItemId: route}
          - {isDuplicate: true, historyItemKey: "$agent_history:#2"}
    - &finish {complete: guide, jobLeaseToken: *token}
    - count: {AGENT_HISTORY CREATED: 4}
    - records: {AGENT_INSTANCE COMPLETED: {tools: [{name: map}], metrics: {outputTokens: 9}}}

- rule: The first configuration is a duplicate for a later activation too.
  model: *single
  steps:
    - create: p
    - *lease
    - *begin
    - *retry
    - *lease
    - patch: *agent
      body: {<<: *first, history: [{<<: *setup, model: large}]}
      answer: {createdHistory: [{isDuplicate: true}]}
    - records: {AGENT_INSTANCE UPDATED: {definition: {model: small}, changedAttributes: []}}

- rule: A report needs an existing agent, an element instance, and a lease of a job that has not ended.
  model: *pair
  steps:
    - create: p
    - *lease
    - *begin
    - {patch: agent-instances/$element:p, body: *idle, status: 404}
    - {patch: *agent, body: {<<: *idle, elementInstanceKey: null}, status: 400}
    - {patch: *agent, body: {<<: *idle, jobKey: null}, status: 400}
    - {patch: *agent, body: {<<: *idle, jobLeaseToken: ""}, status: 400}
    - *finish
    - {patch: *agent, body: {<<: *idle, elementInstanceKey: $element:guide#3}, status: 404}

- rule: A report needs the tenant, and the permission to update the instance.
  settings:
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - {post: tenants, tenantId: park, name: Park}
    - {post: users, username: uma, password: uma-password, name: Uma, email: uma@example.org}
    - {post: users, username: vic, password: vic-password, name: Vic, email: vic@example.org}
    - put: tenants/park/users/admin
    - put: tenants/park/users/uma
    - &grant {post: authorizations, ownerType: USER, ownerId: vic, resourceType: PROCESS_DEFINITION, resourceId: p,
        permissionTypes: [UPDATE_PROCESS_INSTANCE]}
    - {deploy: *single, tenantId: park}
    - {create: p, tenantId: park}
    - {<<: *lease, tenantIds: [park]}
    - {<<: *begin, user: uma, status: 403}
    - {<<: *begin, user: vic, status: 404}
    - put: tenants/park/users/vic
    - {<<: *begin, user: vic}
    - delete: tenants/park/users/vic
    - {patch: *agent, body: *idle, user: uma, status: 403}
    - {patch: *agent, body: *idle, user: vic, status: 404}
    - {<<: *grant, ownerId: uma}
    - {patch: *agent, body: *idle, user: uma}
    - records: {AGENT_INSTANCE CREATED: {tenantId: park}}

- rule: A repeated creation names the existing agent, even after the job has ended.
  model: &stuck "start -> guide\nguide: job agentDefinition.agentType=aiAgentTask out:km==assert(km,false)"
  steps: [{create: p}, *lease, *begin, *finish, {<<: *begin, status: 409}]

- rule: An element that is completing refuses a new agent as a conflict.
  model: *stuck
  steps: [{create: p}, *lease, *finish, {<<: *begin, status: 409}]

- rule: An element that is completing refuses a report as a conflict.
  model: *stuck
  steps: [{create: p}, *lease, *begin, *finish, {patch: *agent, body: *idle, status: 409}]

- rule: A report from another process instance does not find the agent.
  differs: Zeebe 8.11 answers 404. The answer reveals nothing about other instances.
  model: *single
  steps: [{create: p}, {create: p}, *lease, *begin, {patch: *agent, body: {<<: *second, status: IDLE}, status: 404}]

- rule: A report with the job of another iteration is invalid.
  model: *pair
  steps:
    - create: p
    - *lease
    - *begin
    - {patch: *agent, body: {<<: *second, elementInstanceKey: $element:guide#2, history: [*wish]}, status: 400}

- rule: Settings in an item that is no configuration are refused.
  differs: Zeebe ignores them, so the mistake goes unnoticed.
  model: *single
  steps:
    - create: p
    - *lease
    - *begin
    - {patch: *agent, body: {<<: *first, history: [{<<: *wish, model: large}]}, status: 400}

- rule: An answer whose token counts are -1 counts as a call of the model.
  model: *single
  steps:
    - create: p
    - *lease
    - *begin
    - {patch: *agent, body: {<<: *first, history: [{<<: *wish, role: ASSISTANT, metrics: {inputTokens: -1}}]}}
    - records: {AGENT_INSTANCE UPDATED: {metrics: {modelCalls: 1}}}

- rule: A configuration that names one limit keeps the others.
  model: *single
  steps:
    - create: p
    - *lease
    - {post: agent-instances, body: {<<: *first, history: [*setup, *gear]}}
    - {patch: *agent, body: {<<: *first, history: [{<<: *wish, role: CONFIGURATION, limits: {maxTokens: 70}}]}}
    - *finish
    - records: {AGENT_INSTANCE UPDATED: {changedAttributes: [maxTokens], limits: {maxTokens: 70, maxToolCalls: 6}}}

- rule: An item that a superseded activation resends counts once.
  model: *single
  steps:
    - create: p
    - *lease
    - *begin
    - &paid {patch: *agent, body: {<<: *first, history: [{<<: *wish, metrics: {inputTokens: 5}}]}}
    - *retry
    - {<<: *lease, as: later}
    - {<<: *paid, answer: {createdHistory: [{isDuplicate: true}]}}
    - {get: *agent, answer: {metrics: {inputTokens: 5}}}
