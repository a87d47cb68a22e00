- rule: A new agent has its configuration at once, and a second creation names its key.
  model: &tutor6 |
    start -> teach -> bill
    teach: job agentDefinition.agentType=external
    lost: boundary on=teach error=lost
    lost -> bill
  steps:
    - create: p
    - &lease6 {activate: teach, withLease: true, as: first}
    - &begin6
      post: agent-instances
      body: &new6
        <<: &first6
          elementInstanceKey: $answer:first.jobs.0.elementInstanceKey
          jobKey: $answer:first.jobs.0.jobKey
          jobLeaseToken: &token6 $answer:first.jobs.0.jobLeaseToken
        history:
          - &setup6
            <<: &question6
              historyItemId: question
              loopIteration: 1
              role: USER
              producedAt: 2031-01-06T00:00:00Z
              content: &text6 [{contentType: TEXT, text: Explain tides.}]
            historyItemId: setup
            role: CONFIGURATION
            model: small
            provider: local
            systemPrompt: *text6
    - records:
        AGENT_INSTANCE CREATED: {status: INITIALIZING, definition: {model: small}, rootProcessInstanceKey: $element:p}
    # Clients read the key from this text.
    - {post: agent-instances, body: *new6, status: 409, answer: "~already associated with agent instance with key '"}

- rule: An agent is created only by the current activation of an existing element.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - {post: agent-instances, body: {<<: *new6, elementInstanceKey: $element:start}, status: 404}
    - {post: agent-instances, body: {<<: *new6, jobLeaseToken: other}, status: 404}
    - {post: agent-instances, body: {<<: *new6, history: [*setup6, {<<: *question6, metrics: {durationMs: 3}}]}}
    - &finish6 {complete: teach, jobLeaseToken: *token6}

- rule: An element without an agent definition gets no agent.
  model: start -> bill
  steps:
    - create: p
    - {activate: bill, withLease: true, as: first}
    - {post: agent-instances, body: *new6, status: 400}

- rule: The first items of an agent have neither answers nor token counts.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - {post: agent-instances, body: {<<: *new6, history: [*setup6, {<<: *question6, role: ASSISTANT}]}, status: 400}
    - post: agent-instances
      body: {<<: *new6, history: [*setup6, &paid6 {<<: *question6, metrics: {inputTokens: 3}}]}
      status: 400

- rule: An item has an id and a positive iteration.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - patch: &agent6 "agent-instances/$agent_instance:"
      body: {<<: *first6, history: [{<<: *question6, historyItemId: ""}]}
      status: 400
    - {patch: *agent6, body: {<<: *first6, history: [{<<: *question6, loopIteration: 0}]}, status: 400}

- rule: Usage sums the tokens of all new items, and counts the answers and their tool calls.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - &report6
      patch: *agent6
      body:
        <<: *first6
        history:
          - &reply6
            <<: *question6
            historyItemId: reply
            role: ASSISTANT
            metrics: {inputTokens: 20, outputTokens: 7}
            toolCalls: [{toolCallId: a, toolName: atlas}, {toolCallId: b, toolName: clock}]
    - patch: *agent6
      body: {<<: *first6, history: [*paid6, *reply6, {<<: *question6, historyItemId: bye, role: ASSISTANT}]}
    - records:
        AGENT_INSTANCE UPDATED:
          {changedAttributes: [metrics], metrics: {inputTokens: 23, outputTokens: 7, modelCalls: 2, toolCalls: 2}}
        AGENT_HISTORY CREATED: [{role: CONFIGURATION}, {role: ASSISTANT}, {role: USER}, {historyItemId: bye}]
    - *finish6
    - count: {AGENT_HISTORY COMMITTED: 4, AGENT_INSTANCE COMPLETED: 0}
    - complete: bill
    - records: {AGENT_INSTANCE COMPLETED: {metrics: {inputTokens: 23}}}

- rule: The record of a committed item has no content, and unknown usage.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - *report6
    - *finish6
    - records: {AGENT_HISTORY COMMITTED: {content: [], toolCalls: [], metrics: {inputTokens: -1, durationMs: -1}}}

- rule: An item that a later activation repeats is stored again, but its usage counts once.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - *report6
    - &retry6 {fail: teach, retries: 1, jobLeaseToken: *token6}
    - *lease6
    - *report6
    - *finish6
    - records: {AGENT_HISTORY COMMITTED: {historyItemId: reply}, AGENT_HISTORY DISCARDED: {historyItemId: reply}}
    - {get: *agent6, answer: {metrics: {inputTokens: 20, modelCalls: 1}}}

- rule: The late report of a superseded activation adds its usage, and only its own items are discarded.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - *retry6
    - {activate: teach, withLease: true, as: second}
    - {patch: *agent6, body: {<<: *first6, jobLeaseToken: $answer:second.jobs.0.jobLeaseToken, history: [*paid6]}}
    - *report6
    - {complete: teach, jobLeaseToken: $answer:second.jobs.0.jobLeaseToken}
    - records: {AGENT_HISTORY DISCARDED: [{historyItemId: reply}], AGENT_HISTORY COMMITTED: {historyItemId: question}}
    - {get: *agent6, answer: {metrics: {inputTokens: 23}}}

- rule: A later configuration changes only what it names, and only when it is committed.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - {patch: *agent6, body: {<<: *first6, history: [{<<: *setup6, historyItemId: moved, provider: remote}]}}
    - *retry6
    - *lease6
    - {patch: *agent6, body: {<<: *first6, history: [{<<: *question6, role: CONFIGURATION, model: large}]}}
    - {get: *agent6, answer: {definition: {model: small, provider: local}}}
    - *finish6
    - {get: *agent6, answer: {definition: {model: large, provider: local}}}

- rule: A caught error discards the pending items.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - *report6
    - {throw: teach, errorCode: lost, jobLeaseToken: *token6}
    - records: {AGENT_HISTORY DISCARDED: {historyItemId: reply, jobKey: $job:teach}}

- rule: A suspended instance refuses reports, and its cancellation discards the items and completes the agent.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - post: process-instances/$element:p/suspension
    - {post: agent-instances, body: *new6, status: 409}
    - post: process-instances/$element:p/resumption
    - *begin6
    - *report6
    - post: process-instances/$element:p/suspension
    - {patch: *agent6, body: {<<: *first6, status: IDLE}, status: 409}
    - cancel: p
    - order: [AGENT_HISTORY DISCARDED, AGENT_INSTANCE COMPLETED]

- rule: A committed item is a duplicate for later jobs of its agent, but not for another agent.
  model: "start -> teach\nteach: job agentDefinition.agentType=aiAgentTask each==[1,2,3] sequential"
  steps:
    - create: p
    - *lease6
    - *begin6
    - *report6
    - *finish6
    - *lease6
    - *report6
    - count: {AGENT_HISTORY CREATED: 2}
    - *finish6
    - *lease6
    - *begin6
    - *report6
    - *finish6
    - records: {AGENT_INSTANCE COMPLETED: [{metrics: {inputTokens: 20}}, {metrics: {inputTokens: 20}}]}

- rule: Another iteration reports once the job of the first has failed.
  model: "start -> teach\nteach: job agentDefinition.agentType=external each==[1,2]"
  steps:
    - create: p
    - {activate: teach, withLease: true, maxJobsToActivate: 1, as: first}
    - *begin6
    - {fail: teach, retries: 0, jobLeaseToken: *token6}
    - *lease6
    - *report6
    - count: {AGENT_HISTORY CREATED: 2}

- rule: The agent of an ad-hoc sub-process is migrated with it, and its job commits the items.
  model: "start -> teach\nteach: adHocSubProcess job=teach agentDefinition.agentType=aiAgentSubProcess\n  atlas"
  steps:
    - create: p
    - *lease6
    - *begin6
    - *report6
    - deploy: "start -> coach\ncoach: adHocSubProcess job=coach agentDefinition.agentType=aiAgentSubProcess\n  globe"
    - {migrate: p, map: {teach: coach}}
    - {complete: teach, jobLeaseToken: *token6, result: {type: adHocSubProcess, isCompletionConditionFulfilled: true}}
    - order: [AGENT_INSTANCE MIGRATED coach, AGENT_HISTORY COMMITTED, AGENT_INSTANCE COMPLETED coach]

- rule: An agent whose element has ended is migrated too, and gets the definition of its target.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - *finish6
    - deploy: &coach6 "q: process\n  start -> coach -> bill\n  coach: job agentDefinition.agentType=external"
    - {migrate: p, map: {bill: bill, teach: coach}}
    - {post: agent-definitions/search, filter: {elementId: coach}, as: found}
    - records:
        AGENT_INSTANCE MIGRATED coach:
          {bpmnProcessId: q, definition: {model: small}, agentDefinitionKey: $answer:found.items.0.agentDefinitionKey}

- rule: An agent whose element has ended needs a target, unlike an element without an agent.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - *finish6
    - deploy: *coach6
    - {migrate: p, map: {bill: bill}, status: 409}
    - {migrate: p, map: {bill: coach, teach: coach}}

- rule: An agent definition is recorded after its process version, and deleted before it.
  model: *tutor6
  steps:
    - order: [PROCESS CREATED, AGENT_DEFINITION CREATED teach]
    - deploy: {next.bpmn: *tutor6}
    - post: resources/$definition:p#1/deletion
    - order: [AGENT_DEFINITION DELETED teach, PROCESS DELETED]
    - records: {AGENT_DEFINITION DELETED: [{processDefinitionVersion: 1, agentType: EXTERNAL_AGENT}]}

- rule: The first configuration is committed at once, and outlives a retry.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - *retry6
    - *lease6
    - *finish6
    - {post: "agent-instances/$agent_instance:/history/search", answer: {items: [{role: CONFIGURATION}]}}

- rule: An agent is recorded before its first items.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - order: [AGENT_INSTANCE CREATED, AGENT_HISTORY CREATED, AGENT_HISTORY COMMITTED]

- rule: A process is an invalid element for an agent.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - {post: agent-instances, body: {<<: *new6, elementInstanceKey: $element:p}, status: 400}

- rule: The items of one report have distinct ids.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - {patch: *agent6, body: {<<: *first6, history: [*question6, *question6]}, status: 400}

- rule: A configuration item changes something.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - {patch: *agent6, body: {<<: *first6, history: [{<<: *question6, role: CONFIGURATION}]}, status: 400}

- rule: A failed job does not report until it is activated again.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - *retry6
    - {patch: *agent6, body: {<<: *first6, history: [*paid6]}, status: 404}

- rule: The history has only committed items by default.
  model: *tutor6
  steps:
    - create: p
    - *lease6
    - *begin6
    - *report6
    - {post: "agent-instances/$agent_instance:/history/search", filter: {role: ASSISTANT}, answer: {items: []}}
