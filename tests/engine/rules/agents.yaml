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
