- rule: A decision is evaluated in its latest version by id, and in any version by key.
  model: {tolls.dmn: "toll: axles * 2"}
  steps:
    - deploy: {tolls.dmn: "toll: axles * 3"}
    - {post: &evaluate decision-definitions/evaluation, decisionDefinitionId: toll, variables: {axles: 2}}
    - {post: *evaluate, decisionDefinitionKey: $decision:toll#1, variables: {axles: 2}, answer: {output: "4"}}
    - records:
        DECISION_EVALUATION EVALUATED:
          - {decisionOutput: "6", decisionVersion: 2, decisionRequirementsKey: $drg:tolls, tenantId: <default>}
          - {decisionOutput: "4", decisionVersion: 1}

- rule: A failed evaluation is recorded with the decision that failed.
  model: {tolls.dmn: "toll: assert(axles, axles != null)"}
  steps:
    - {post: *evaluate, decisionDefinitionId: toll}
    - records: {DECISION_EVALUATION FAILED: {failedDecisionId: toll, evaluatedDecisions: [{decisionId: toll}]}}

- rule: An evaluation needs the id or the key of a deployed decision.
  model: start
  steps:
    - {post: *evaluate, status: 400}
    - {post: *evaluate, decisionDefinitionId: toll, status: 404}
    - {post: *evaluate, decisionDefinitionKey: $definition:p, status: 404}

- rule: A matched rule without an id gets one from its decision, version and position.
  model:
    tolls.dmn: |
      <definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="tolls" name="Tolls" namespace="n">
        <decision id="toll" name="Toll"><decisionTable>
          <input id="in"><inputExpression><text>2</text></inputExpression></input><output id="out"/>
          <rule><inputEntry><text>2</text></inputEntry><outputEntry><text>9</text></outputEntry></rule>
        </decisionTable></decision>
      </definitions>
  steps:
    - post: *evaluate
      decisionDefinitionId: toll
      answer: {evaluatedDecisions: [{matchedRules: [{ruleIndex: 1, ruleId: ZB_SYNTH_RULE_ID_toll_v1_r1}]}]}
