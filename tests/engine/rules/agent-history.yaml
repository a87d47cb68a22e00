- rule: A new agent has its configuration at once, and a second creation names its key.
  model: &tutor |
    start -> teach -> bill
    teach: job agentDefinition.agentType=external
    lost: boundary on=teach error=lost
    lost -> bill
  steps:
    - create: p
    - &lease {activate: teach, withLease: true, as: first}
    - &begin
      post: agent-instances
      body: &new
        <<: &first
          elementInstanceKey: $answer:first.jobs.0.elementInstanceKey
          jobKey: $answer:first.jobs.0.jobKey
          jobLeaseToken: &token $answer:first.jobs.0.jobLeaseToken
        history:
          - &setup
            <<: &question
              historyItemId: question
              loopIteration: 1
              role: USER
              producedAt: 2031-01-06T00:00:00Z
              content: &text [{contentType: TEXT, text: Explain tides.}]
            historyItemId: setup
            role: CONFIGURATION
            model: small
            provider: local
            systemPrompt: *text
    - records:
        AGENT_INSTANCE CREATED: {status: INITIALIZING, definition: {model: small}, rootProcessInstanceKey: $element:p}
    # Clients read the key from this text.
    - {post: agent-instances, body: *new, status: 409, answer: "~already associated with agent instance with key '"}

- rule: An agent is created only by the current activation of an existing element.
  model: *tutor
  steps:
    - create: p
    - *lease
    - {post: agent-instances, body: {<<: *new, elementInstanceKey: $element:start}, status: 404}
    - {post: agent-instances, body: {<<: *new, jobLeaseToken: other}, status: 404}
    - {post: agent-instances, body: {<<: *new, history: [*setup, {<<: *question, metrics: {durationMs: 3}}]}}
    - &finish {complete: teach, jobLeaseToken: *token}

- rule: An element without an agent definition cannot have an agent.
  model: start -> bill
  steps:
    - create: p
    - {activate: bill, withLease: true, as: first}
    - {post: agent-instances, body: *new, status: 400}

- rule: The first items of an agent have neither answers nor token counts.
  model: *tutor
  steps:
    - create: p
    - *lease
    - {post: agent-instances, body: {<<: *new, history: [*setup, {<<: *question, role: ASSISTANT}]}, status: 400}
    - post: agent-instances
      body: {<<: *new, history: [*setup, &paid {<<: *question, metrics: {inputTokens: 3}}]}
      status: 400

- rule: An item needs an id, and an iteration of at least 1.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - patch: &agent "agent-instances/$agent_instance:"
      body: {<<: *first, history: [{<<: *question, historyItemId: ""}]}
      status: 400
    - {patch: *agent, body: {<<: *first, history: [{<<: *question, loopIteration: 0}]}, status: 400}

- rule: Usage sums the tokens of all new items, and counts the answers and their tool calls.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - &report
      patch: *agent
      body:
        <<: *first
        history:
          - &reply
            <<: *question
            historyItemId: reply
            role: ASSISTANT
            metrics: {inputTokens: 20, outputTokens: 7}
            toolCalls: [{toolCallId: a, toolName: atlas}, {toolCallId: b, toolName: clock}]
    - patch: *agent
      body: {<<: *first, history: [*paid, *reply, {<<: *question, historyItemId: bye, role: ASSISTANT}]}
    - records:
        AGENT_INSTANCE UPDATED:
          {changedAttributes: [metrics], metrics: {inputTokens: 23, outputTokens: 7, modelCalls: 2, toolCalls: 2}}
        AGENT_HISTORY CREATED: [{role: CONFIGURATION}, {role: ASSISTANT}, {role: USER}, {historyItemId: bye}]
    - *finish
    - count: {AGENT_HISTORY COMMITTED: 4, AGENT_INSTANCE COMPLETED: 0}
    - complete: bill
    - records: {AGENT_INSTANCE COMPLETED: {metrics: {inputTokens: 23}}}

- rule: The record of a committed item has neither content nor usage.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - *report
    - *finish
    - records: {AGENT_HISTORY COMMITTED: {content: [], toolCalls: [], metrics: {inputTokens: -1}}}

- rule: An item that a later activation repeats is stored again, and its usage counts again.
  differs: Zeebe counts it once for each item id. Skep shows what all attempts used.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - *report
    - &retry {fail: teach, retries: 1, jobLeaseToken: *token}
    - *lease
    - *report
    - *finish
    - records: {AGENT_HISTORY COMMITTED: {historyItemId: reply}, AGENT_HISTORY DISCARDED: {historyItemId: reply}}
    - {get: *agent, answer: {metrics: {inputTokens: 40, modelCalls: 2}}}

- rule: The late report of a superseded activation counts once, and leaves the items of the current one alone.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - *retry
    - {activate: teach, withLease: true, as: second}
    - {patch: *agent, body: {<<: *first, jobLeaseToken: $answer:second.jobs.0.jobLeaseToken, history: [*paid]}}
    - *report
    - *report
    - {complete: teach, jobLeaseToken: $answer:second.jobs.0.jobLeaseToken}
    - records: {AGENT_HISTORY DISCARDED: [{content: []}], AGENT_HISTORY COMMITTED: {historyItemId: question}}
    - {get: *agent, answer: {metrics: {inputTokens: 23}}}

- rule: A later configuration changes only what it names, at once, and even if it is discarded.
  differs: Zeebe applies it only when it is committed. Skep shows the configuration that was really used.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - {patch: *agent, body: {<<: *first, history: [{<<: *setup, historyItemId: moved, provider: remote}]}}
    - *retry
    - *lease
    - {patch: *agent, body: {<<: *first, history: [{<<: *question, role: CONFIGURATION, model: large}]}}
    - {get: *agent, answer: {definition: {model: large, provider: remote}}}
    - *finish
    - {get: *agent, answer: {definition: {model: large, provider: remote}}}

- rule: A caught error discards the pending items.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - *report
    - {throw: teach, errorCode: lost, jobLeaseToken: *token}
    - records: {AGENT_HISTORY DISCARDED: {historyItemId: reply, jobKey: $job:teach}}

- rule: A suspended instance refuses reports, and its cancellation discards the items and completes the agent.
  model: *tutor
  steps:
    - create: p
    - *lease
    - post: process-instances/$element:p/suspension
    - {post: agent-instances, body: *new, status: 409}
    - post: process-instances/$element:p/resumption
    - *begin
    - *report
    - post: process-instances/$element:p/suspension
    - {patch: *agent, body: {<<: *first, status: IDLE}, status: 409}
    - cancel: p
    - order: [AGENT_HISTORY DISCARDED, AGENT_INSTANCE COMPLETED]

- rule: A committed item is a duplicate for later jobs of its agent, but not for another agent.
  model: "start -> teach\nteach: job agentDefinition.agentType=aiAgentTask each==[1,2,3] sequential"
  steps:
    - create: p
    - *lease
    - *begin
    - *report
    - *finish
    - *lease
    - *report
    - count: {AGENT_HISTORY CREATED: 2}
    - *finish
    - *lease
    - *begin
    - *report
    - *finish
    - records: {AGENT_INSTANCE COMPLETED: [{metrics: {inputTokens: 20}}, {metrics: {inputTokens: 20}}]}

- rule: Another iteration reports once the job of the first has failed.
  model: "start -> teach\nteach: job agentDefinition.agentType=external each==[1,2]"
  steps:
    - create: p
    - {activate: teach, withLease: true, maxJobsToActivate: 1, as: first}
    - *begin
    - {fail: teach, retries: 0, jobLeaseToken: *token}
    - *lease
    - *report
    - count: {AGENT_HISTORY CREATED: 2}

- rule: The agent of an ad-hoc sub-process is migrated with it, and its job commits the items.
  model: "start -> teach\nteach: adHocSubProcess job=teach agentDefinition.agentType=aiAgentSubProcess\n  atlas"
  steps:
    - create: p
    - *lease
    - *begin
    - *report
    - deploy: "start -> coach\ncoach: adHocSubProcess job=coach agentDefinition.agentType=aiAgentSubProcess\n  globe"
    - {migrate: p, map: {teach: coach}}
    - {complete: teach, jobLeaseToken: *token, result: {type: adHocSubProcess, isCompletionConditionFulfilled: true}}
    - order: [AGENT_INSTANCE MIGRATED coach, AGENT_HISTORY COMMITTED, AGENT_INSTANCE COMPLETED coach]

- rule: An agent whose element has ended is migrated too, and gets the definition of its target.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - *finish
    - deploy: &coach "q: process\n  start -> coach -> bill\n  coach: job agentDefinition.agentType=external"
    - {migrate: p, map: {bill: bill, teach: coach}}
    - {post: agent-definitions/search, filter: {elementId: coach}, as: found}
    - records:
        AGENT_INSTANCE MIGRATED coach:
          {bpmnProcessId: q, definition: {model: small}, agentDefinitionKey: $answer:found.items.0.agentDefinitionKey}

- rule: An agent whose element has ended needs a target, unlike an element without an agent.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - *finish
    - deploy: *coach
    - {migrate: p, map: {bill: bill}, status: 409}
    - {migrate: p, map: {bill: coach, teach: coach}}

- rule: An agent definition is recorded after its process version, and deleted before it.
  model: *tutor
  steps:
    - order: [PROCESS CREATED, AGENT_DEFINITION CREATED teach]
    - deploy: {next.bpmn: *tutor}
    - post: resources/$definition:p#1/deletion
    - order: [AGENT_DEFINITION DELETED teach, PROCESS DELETED]
    - records: {AGENT_DEFINITION DELETED: [{processDefinitionVersion: 1, agentType: EXTERNAL_AGENT}]}

- rule: The first configuration is committed at once, and outlives a retry.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - *retry
    - *lease
    - *finish
    - {post: "agent-instances/$agent_instance:/history/search", answer: {items: [{role: CONFIGURATION}]}}

- rule: An agent is recorded before its first items.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - order: [AGENT_INSTANCE CREATED, AGENT_HISTORY CREATED, AGENT_HISTORY COMMITTED]

- rule: A process is invalid as the element of an agent.
  model: *tutor
  steps:
    - create: p
    - *lease
    - {post: agent-instances, body: {<<: *new, elementInstanceKey: $element:p}, status: 400}

- rule: A report cannot have one item id twice.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - patch: *agent
      body: {<<: *first, history: [*question, *question]}
      status: 400

- rule: A configuration item must have a setting.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - {patch: *agent, body: {<<: *first, history: [{<<: *question, role: CONFIGURATION}]}, status: 400}

- rule: A failed job cannot report before it is activated again.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - *retry
    - {patch: *agent, body: {<<: *first, history: [*paid]}, status: 404}

- rule: The history has only committed items by default.
  model: *tutor
  steps:
    - create: p
    - *lease
    - *begin
    - *report
    - {post: "agent-instances/$agent_instance:/history/search", filter: {role: ASSISTANT}, answer: {items: []}}
