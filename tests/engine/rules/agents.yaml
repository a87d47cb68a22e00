- rule: Each version of a marked element has an agent definition, which is recorded after its process.
  model: &adviser "start -> advise -> bill\nadvise: job agentDefinition.agentType=external each==[1,2]"
  steps:
    - order: [PROCESS CREATED, AGENT_DEFINITION CREATED advise]
    - deploy: *adviser
    - deploy: {next.bpmn: *adviser}
    - records: {AGENT_DEFINITION CREATED: [{name: advise}, {processDefinitionVersion: 2}]}

- rule: One instance of an agent's element reports at a time, and no other element does.
  model: *adviser
  steps:
    - create: p
    - &lease {activate: advise, withLease: true, as: leased}
    - &begin
      post: agent-instances
      body:
        <<: &first
          elementInstanceKey: $answer:leased.jobs.0.elementInstanceKey
          jobKey: $answer:leased.jobs.0.jobKey
          jobLeaseToken: $answer:leased.jobs.0.jobLeaseToken
        history:
          - historyItemId: setup
            loopIteration: 1
            role: CONFIGURATION
            producedAt: 2031-01-06T00:00:00Z
            model: small
            provider: local
            content: &text [{contentType: TEXT, text: Be brief.}]
            systemPrompt: *text
    - &think {patch: &agent agent-instances/$agent_instance:advise, body: {<<: *first, status: THINKING}}
    - *think
    - records: {AGENT_INSTANCE UPDATED: [{changedAttributes: [status]}, {changedAttributes: []}]}
    - patch: *agent
      body: &second
        elementInstanceKey: $answer:leased.jobs.1.elementInstanceKey
        jobKey: $answer:leased.jobs.1.jobKey
        jobLeaseToken: $answer:leased.jobs.1.jobLeaseToken
        status: IDLE
      status: 409
    - {complete: advise, jobLeaseToken: $answer:leased.jobs.0.jobLeaseToken}
    - {patch: *agent, body: {<<: *first, status: IDLE}, status: 404}
    - {patch: *agent, body: *second}
    - records: {AGENT_INSTANCE UPDATED: {elementInstanceKeys: [$element:advise#2, $element:advise#3]}}
    - {complete: advise, jobLeaseToken: $answer:leased.jobs.1.jobLeaseToken}
    - {activate: bill, withLease: true, as: leased}
    - {patch: *agent, body: {<<: *first, status: IDLE}, status: 400}

- rule: A migration keeps an agent at an element with a definition of the same type.
  model: *adviser
  steps:
    - create: p
    - *lease
    - *begin
    - deploy: |
        start -> plain -> other
        plain: job each==[1,2]
        other: job each==[1,2] agentDefinition.agentType=aiAgentTask
    - {migrate: p, map: {advise: other}, status: 409}
    - {migrate: p, map: {advise: plain}, status: 409}

- rule: A multi-instance element has one agent definition, with its own name and type.
  model: "start -> sort\nsort: job name=Sorter agentDefinition.agentType=aiAgentTask each==piles"
  steps:
    - deploy: |
        start -> plan
        plan: adHocSubProcess name=Planner job=plan agentDefinition.agentType=aiAgentSubProcess each==piles
          look
    - records:
        AGENT_DEFINITION CREATED:
          - {elementId: sort, name: Sorter, agentType: AI_AGENT_TASK, processDefinitionKey: $definition:p#1}
          - {elementId: plan, name: Planner, agentType: AI_AGENT_SUB_PROCESS, bpmnProcessId: p}

- rule: All agents of a called instance complete when it ends, and those of its caller stay.
  model:
    p.bpmn: |
      start -> coach
      start -> ask
      coach: job job=tutor agentDefinition.agentType=external
      ask: callActivity calls=class
    class.bpmn: "class: process\n  start -> tutor -> mark\n  tutor: job agentDefinition.agentType=external each==[1,2]"
  steps:
    - create: p
    - &tutorLease {activate: tutor, withLease: true, maxJobsToActivate: 1, as: held}
    - &tutorBegin
      post: agent-instances
      body:
        <<: &tutorJob
          elementInstanceKey: $answer:held.jobs.0.elementInstanceKey
          jobKey: $answer:held.jobs.0.jobKey
          jobLeaseToken: &tutorToken $answer:held.jobs.0.jobLeaseToken
        history:
          - <<: &tutorItem
              loopIteration: 1
              producedAt: 2031-01-06T00:00:00Z
              content: &tutorText [{contentType: TEXT, text: Explain it.}]
            historyItemId: setup
            role: CONFIGURATION
            model: small
            provider: local
            systemPrompt: *tutorText
    - *tutorLease
    - *tutorBegin
    - &tutorDone {complete: $answer:held.jobs.0.jobKey, jobLeaseToken: *tutorToken}
    - *tutorLease
    - *tutorBegin
    - *tutorDone
    - count: {AGENT_INSTANCE COMPLETED: 0}
    - complete: mark
    - records: {AGENT_INSTANCE COMPLETED: [{elementId: tutor}, {elementId: tutor}]}

- rule: A completed agent keeps the usage of its discarded items.
  model: "start -> tutor\ntutor: job agentDefinition.agentType=external each==[1]"
  steps:
    - create: p
    - *tutorLease
    - *tutorBegin
    - patch: agent-instances/$agent_instance:tutor
      body:
        <<: *tutorJob
        history: [&tutorAnswer {<<: *tutorItem, historyItemId: lost, role: ASSISTANT, metrics: {inputTokens: 7}}]
    - {fail: tutor, retries: 1, jobLeaseToken: *tutorToken}
    - *tutorLease
    - patch: agent-instances/$agent_instance:tutor
      body: {<<: *tutorJob, history: [{<<: *tutorAnswer, historyItemId: kept}]}
    - *tutorDone
    - order: [AGENT_HISTORY DISCARDED, AGENT_INSTANCE COMPLETED]
    - records:
        AGENT_HISTORY DISCARDED: [{historyItemId: lost}]
        AGENT_HISTORY COMMITTED: {historyItemId: kept}
        AGENT_INSTANCE COMPLETED: {metrics: {inputTokens: 14, modelCalls: 2}}
