- rule: Every element with a job passes its type, retries, headers and inputs to the worker.
  model: |
    start -> a -> b -> c -> d -> e -> f
    a: serviceTask job==desk retries==n header:floor=2 in:copy==n
    b: sendTask job==desk retries==n header:floor=2 in:copy==n
    c: scriptTask job==desk retries==n header:floor=2 in:copy==n
    d: businessRuleTask job==desk retries==n header:floor=2 in:copy==n
    e: throw message=m job==desk retries==n header:floor=2 in:copy==n
    f: end message=n job=loans retries=7 header:floor=2 header:empty= header:=nameless in:copy==n
  steps:
    - {create: p, variables: {desk: loans, n: 7}}
    - &work {activate: loans, answer: {jobs: [{retries: 7, customHeaders: {exactly: {floor: '2'}},
        variables: {n: 7, copy: 7}, kind: BPMN_ELEMENT, listenerEventType: UNSPECIFIED}]}}
    - records:
        JOB CREATED a: {elementInstanceKey: $element:a, processDefinitionKey: $definition:p, bpmnProcessId: p,
          processDefinitionVersion: 1, priority: 0, rootProcessInstanceKey: $element:p}
    - complete: a
    - *work
    - complete: b
    - *work
    - complete: c
    - *work
    - complete: d
    - *work
    - complete: e
    - *work
    - complete: f
    - order: ['>PROCESS_INSTANCE ACTIVATE_ELEMENT a', a ACTIVATING, JOB CREATED a, a ACTIVATED, p COMPLETED]
    - records:
        a COMPLETED: {bpmnElementType: SERVICE_TASK, bpmnEventType: UNSPECIFIED}
        b COMPLETED: {bpmnElementType: SEND_TASK}
        c COMPLETED: {bpmnElementType: SCRIPT_TASK}
        d COMPLETED: {bpmnElementType: BUSINESS_RULE_TASK}
        e COMPLETED: {bpmnElementType: INTERMEDIATE_THROW_EVENT, bpmnEventType: MESSAGE}
        f COMPLETED: {bpmnElementType: END_EVENT, bpmnEventType: MESSAGE}

- rule: Records name the type of each element and event.
  model: |
    start -> xor -> and -> lift -> idle -> throw -> undo -> jump
    land -> race -> soon -> mail -> room
    race -> never
    start: start message=open formDefinition.formId=absent
    lift: manualTask
    idle: task
    undo: throw compensate
    jump: throw link=l
    land: catch link=l
    race: eventBasedGateway
    soon: catch duration=PT1H
    never: catch duration=P1D
    mail: receiveTask message=mail key='="k"'
    room: subProcess
      start2 -> shout -> drop
      shout: throw escalation=x
      drop: end error=x
    heard: boundary on=room escalation=x nonInterrupting
    rescue: eventSubProcess
      dropped: start error=x
      dropped -> quit
      quit: end terminate
  steps:
    - publish: open
    - clock: 1h
    - publish: mail
    - records:
        p COMPLETED: {bpmnElementType: PROCESS, bpmnEventType: UNSPECIFIED}
        start COMPLETED: {bpmnElementType: START_EVENT, bpmnEventType: MESSAGE}
        start-xor TAKEN: {bpmnElementType: SEQUENCE_FLOW, bpmnEventType: UNSPECIFIED}
        xor COMPLETED: {bpmnElementType: EXCLUSIVE_GATEWAY, bpmnEventType: UNSPECIFIED}
        and COMPLETED: {bpmnElementType: PARALLEL_GATEWAY}
        lift COMPLETED: {bpmnElementType: MANUAL_TASK}
        idle COMPLETED: {bpmnElementType: TASK}
        throw COMPLETED: {bpmnElementType: INTERMEDIATE_THROW_EVENT, bpmnEventType: NONE}
        undo COMPLETED: {bpmnEventType: COMPENSATION}
        jump COMPLETED: {bpmnEventType: LINK}
        land COMPLETED: {bpmnElementType: INTERMEDIATE_CATCH_EVENT, bpmnEventType: LINK}
        race COMPLETED: {bpmnElementType: EVENT_BASED_GATEWAY}
        soon COMPLETED: {bpmnElementType: INTERMEDIATE_CATCH_EVENT, bpmnEventType: TIMER}
        mail COMPLETED: {bpmnElementType: RECEIVE_TASK}
        room TERMINATED: {bpmnElementType: SUB_PROCESS, bpmnEventType: UNSPECIFIED}
        start2 COMPLETED: {bpmnEventType: NONE}
        shout COMPLETED: {bpmnEventType: ESCALATION}
        heard ACTIVATED: {bpmnElementType: BOUNDARY_EVENT, bpmnEventType: ESCALATION}
        drop TERMINATED: {bpmnElementType: END_EVENT, bpmnEventType: ERROR}
        rescue COMPLETED: {bpmnElementType: EVENT_SUB_PROCESS, bpmnEventType: UNSPECIFIED}
        dropped COMPLETED: {bpmnEventType: ERROR}
        quit COMPLETED: {bpmnEventType: TERMINATE}

- rule: A sequence flow may lead to a link catch event.
  model: |
    start -> land -> end
    land: catch link=l
  steps: [{create: p}, {count: {p COMPLETED: 1}}]

- rule: A sequence flow may leave a link throw event, and is not taken.
  model: |
    start -> jump -> land -> end
    jump: throw link=l
    land: catch link=l
  steps: [{create: p}, {count: {land COMPLETED: 1, p COMPLETED: 1}}]

- rule: A job has the priority of its task, or else that of its process.
  model: &urgent |
    p: process jobPriorityDefinition.priority==rank
      start -> a -> b -> c
      a: scriptTask job=a
      b: sendTask job=b jobPriorityDefinition.priority=0
      c: businessRuleTask job=c jobPriorityDefinition.priority=-4
  steps:
    - {create: p, variables: {rank: 6.0}}
    - complete: a
    - complete: b
    - records: {JOB CREATED: [{priority: 6}, {priority: 0}, {priority: -4}]}

- rule: A priority that is no number or exceeds 32 bits is an incident.
  model: *urgent
  steps:
    - create: p
    - {create: p, variables: {rank: false}}
    - {create: p, variables: {rank: 3000000000}}
    - {create: p, variables: {rank: -3000000000}}
    - incidents: [&bad a EXTRACT_VALUE_ERROR, *bad, *bad, *bad]

- rule: A fractional priority is an incident.
  model: *urgent
  steps: [{create: p, variables: {rank: 2.25}}, {incidents: [*bad]}]

- rule: A missing linked resource is an incident until it is deployed.
  model: "start -> print\nprint: job\n  <zeebe:linkedResources><zeebe:linkedResource resourceId='card.txt'
    bindingType='latest' resourceType='text' linkName='layout'/></zeebe:linkedResources>"
  steps:
    - create: p
    - incidents: [print RESOURCE_NOT_FOUND]
    - deploy: {card.txt: Dear reader}
    - resolve: print
    - records: {JOB CREATED: {customHeaders: {linkedResources: '~"linkName":"layout"'}}}

- rule: The result of a script or decision reaches the instance, unless the task has outputs.
  model:
    fines.dmn: 'fine: days * 3'
    p.bpmn: |
      start -> a -> b -> c -> d
      a: scriptTask script.expression==4 script.resultVariable=days
      b: scriptTask script.expression==5 script.resultVariable=own out:b==own
      c: businessRuleTask calledDecision.decisionId='="fine"' calledDecision.resultVariable=c
      d: businessRuleTask calledDecision.decisionId=fine calledDecision.resultVariable=own in:days==1 out:d==own
  steps:
    - create: p
    - variables: {p: {days: 4, b: 5, c: 12, d: 3}, a: {}, b: {own: 5}, c: {}, d: {days: 1, own: 3}}

- rule: A failed script is an incident, and runs again when that is resolved.
  model: |
    start -> sum
    sum: scriptTask script.expression='=assert(days, days != null)' script.resultVariable=total
  steps:
    - create: p
    - records:
        INCIDENT CREATED sum:
          {errorType: EXTRACT_VALUE_ERROR, elementInstanceKey: $element:sum, variableScopeKey: $element:sum,
            jobKey: -1}
    - {set: sum, variables: {days: 2}}
    - resolve: sum
    - variables: {p: {days: 2, total: 2}}

- rule: The record of a task's decision has the task, and the inputs and rules of each required decision.
  model: &fines
    fines.dmn: |
      <definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="fines" name="Fines" namespace="urn:x">
        <decision id="rate" name="Rate"><decisionTable>
          <input id="i" label="Days"><inputExpression><text>assert(days, days != null)</text></inputExpression></input>
          <output id="o"/>
          <rule id="short"><inputEntry><text>1</text></inputEntry><outputEntry><text>0</text></outputEntry></rule>
          <rule id="long"><inputEntry><text>> 1</text></inputEntry><outputEntry><text>3</text></outputEntry></rule>
        </decisionTable></decision>
        <decision id="fine" name="Fine">
          <informationRequirement><requiredDecision href="#rate"/></informationRequirement>
          <literalExpression><text>rate * days</text></literalExpression>
        </decision>
      </definitions>
    p.bpmn: |
      start -> charge
      charge: businessRuleTask calledDecision.decisionId=fine calledDecision.resultVariable=due
  steps:
    - {create: p, variables: {days: 4}}
    - records:
        DECISION_EVALUATION EVALUATED:
          <<: &called {decisionKey: $decision:fine, decisionName: Fine, decisionVersion: 1, elementId: charge,
            decisionRequirementsKey: $drg:fines, elementInstanceKey: $element:charge, processInstanceKey: $element:p}
          decisionOutput: '12'
          failedDecisionId: ''
          evaluatedDecisions:
            - {decisionKey: $decision:rate, decisionType: DECISION_TABLE, decisionOutput: '3',
              evaluatedInputs: [{inputId: i, inputName: Days, inputValue: '4'}],
              matchedRules: [{ruleId: long, ruleIndex: 2,
                evaluatedOutputs: [{outputId: o, outputValue: '3'}]}]}
            - {decisionId: fine}

- rule: The record of a failed decision ends with the required decision that failed.
  model: *fines
  steps:
    - create: p
    - records:
        DECISION_EVALUATION FAILED: {<<: *called, decisionOutput: 'null', failedDecisionId: rate,
          evaluatedDecisions: [{decisionId: rate, decisionOutput: 'null', evaluatedInputs: [], matchedRules: []}]}

- rule: A task uses the decision that was deployed last, even if it returns from another file.
  model: *fines
  steps:
    - deploy: {amnesty.dmn: 'fine: 0'}
    - deploy: *fines
    - {create: p, variables: {days: 4}}
    - variables: {p: {days: 4, due: 12}}

- rule: A decision's output without a name or label is named by its id in the record.
  differs: Zeebe's name is empty. The id tells outputs apart.
  model: *fines
  steps:
    - {create: p, variables: {days: 4}}
    - records:
        DECISION_EVALUATION EVALUATED:
          evaluatedDecisions: [{matchedRules: [{evaluatedOutputs: [{outputName: o}]}]}, {decisionId: fine}]

- rule: A receive task has the event type of a message.
  model: |
    start -> mail
    mail: receiveTask message=mail key='="k"'
  steps: [{create: p}, {records: {mail ACTIVATED: {bpmnEventType: MESSAGE}}}]

- rule: A job can link a form.
  model: &linked "start -> print\nprint: job\n  <zeebe:linkedResources><zeebe:linkedResource resourceId='card'
    bindingType='latest' resourceType='form' linkName='layout'/></zeebe:linkedResources>"
  steps:
    - deploy: {card.form: '{"id": "card", "components": []}'}
    - create: p
    - records: {JOB CREATED: {customHeaders: {linkedResources: '~"resourceType":"form"'}}}

- rule: A missing linked form is the incident of a form.
  model: *linked
  steps: [{create: p}, {incidents: [print FORM_NOT_FOUND]}]

- rule: A linked resource with a tag or from the same deployment is not replaced by a later version.
  model:
    robot.rpa: '{"id": "robot", "versionTag": "old"}'
    p.bpmn: "start -> a\nstart -> b\na: job\n  <zeebe:linkedResources><zeebe:linkedResource resourceId='robot'
      bindingType='deployment' resourceType='RPA' linkName='l'/></zeebe:linkedResources>\nb:
      job\n  <zeebe:linkedResources><zeebe:linkedResource resourceId='robot' bindingType='versionTag'
      versionTag='old' resourceType='RPA' linkName='l'/></zeebe:linkedResources>"
  steps:
    - deploy: {robot.rpa: '{"id": "robot", "versionTag": "new"}'}
    - create: p
    - jobs: [a, b]
    - post: resources/$resource:robot#1/deletion
    - create: p
    - incidents: [a RESOURCE_NOT_FOUND, b RESOURCE_NOT_FOUND]

- rule: The binding selects the version of a decision, whose id may be an expression.
  model:
    toll.dmn: 'toll @winter: 1'
    p.bpmn: |
      start -> a -> b -> c
      a: businessRuleTask calledDecision.decisionId==table calledDecision.resultVariable=a
      b: businessRuleTask
        <zeebe:calledDecision decisionId="=table" resultVariable="b" bindingType="deployment"/>
      c: businessRuleTask
        <zeebe:calledDecision decisionId="=table" resultVariable="c" bindingType="versionTag" versionTag="winter"/>
  steps:
    - deploy: {toll.dmn: 'toll @winter: 2'}
    - &summer {deploy: {toll.dmn: 'toll @summer: 3'}}
    - {create: p, variables: {table: toll}}
    - variables: {p: {table: toll, a: 3, b: 1, c: 2}}

- rule: The version tag of a decision may be an expression.
  model:
    toll.dmn: 'toll @winter: 1'
    p.bpmn: |
      start -> a
      a: businessRuleTask
        <zeebe:calledDecision decisionId="toll" resultVariable="a" bindingType="versionTag" versionTag="=season"/>
  steps: [*summer, {create: p, variables: {season: winter}}, {variables: {p: {season: winter, a: 1}}}]

- rule: A decision's rule without an id gets one from the decision, its version and its position.
  model:
    toll.dmn: >-
      <definitions xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/" id="tolls" name="tolls" namespace="urn:rules">
      <decision id="toll" name="toll"><decisionTable><input id="i"><inputExpression><text>2</text></inputExpression>
      </input><output id="o"/><rule><inputEntry><text>2</text></inputEntry><outputEntry><text>9</text></outputEntry>
      </rule></decisionTable></decision></definitions>
    p.bpmn: |
      start -> a
      a: businessRuleTask calledDecision.decisionId=toll calledDecision.resultVariable=a
  steps:
    - create: p
    - records:
        DECISION_EVALUATION EVALUATED: {evaluatedDecisions: [{matchedRules: [{ruleId: ZB_SYNTH_RULE_ID_toll_v1_r1}]}]}

- rule: The job priority of a process applies neither to its execution listeners nor to its FEEL scripts.
  model: |
    p: process jobPriorityDefinition.priority=12
      start -> sum -> post
      sum: scriptTask script.expression==2 script.resultVariable=n
      post: businessRuleTask job=post listener:start=stamp
  steps:
    - create: p
    - complete: stamp
    - records: {JOB CREATED: [{type: stamp, priority: 0}, {type: post, priority: 12}]}

- rule: A task's own priority may be an expression, whose failure is an incident without a job.
  model: "start -> post\npost: job jobPriorityDefinition.priority==weight*2"
  steps:
    - {create: p, variables: {weight: 4}}
    - create: p
    - records: {JOB CREATED: [{priority: 8}], INCIDENT CREATED: {errorType: EXTRACT_VALUE_ERROR, jobKey: -1}}

- rule: A link to the latest resource ignores its version tag.
  model:
    crane.rpa: '{"id": "crane"}'
    p.bpmn: "start -> lift\nlift: job\n  <zeebe:linkedResources><zeebe:linkedResource resourceId='crane'
      bindingType='latest' versionTag='red' resourceType='RPA' linkName='l'/></zeebe:linkedResources>"
  steps: [{create: p}, {jobs: [lift]}]

- rule: A linked form or file from the same deployment, or a form with a tag, is not replaced by a later version.
  model:
    slip.form: '{"id": "slip", "versionTag": "red"}'
    hints.md: one
    p.bpmn: "start -> a\nstart -> b\nstart -> c\na: job\n  <zeebe:linkedResources><zeebe:linkedResource
      resourceId='slip' bindingType='deployment' resourceType='form' linkName='l'/></zeebe:linkedResources>\nb:
      job\n  <zeebe:linkedResources><zeebe:linkedResource resourceId='slip' bindingType='versionTag'
      versionTag='red' resourceType='form' linkName='l'/></zeebe:linkedResources>\nc:
      job\n  <zeebe:linkedResources><zeebe:linkedResource resourceId='hints.md' bindingType='deployment'
      resourceType='text' linkName='l'/></zeebe:linkedResources>"
  steps:
    - deploy: {slip.form: '{"id": "slip", "versionTag": "blue"}', hints.md: two}
    - create: p
    - jobs: [a, b, c]
    - post: resources/$form:slip#1/deletion
    - post: resources/$resource:hints.md#1/deletion
    - create: p
    - incidents: [a FORM_NOT_FOUND, b FORM_NOT_FOUND, c RESOURCE_NOT_FOUND]

- rule: A send task needs its linked resources.
  differs: Zeebe ignores them. Skep executes what the model declares.
  model: "start -> post\npost: sendTask job=post\n  <zeebe:linkedResources><zeebe:linkedResource resourceId='hints.md'
    bindingType='latest' resourceType='text'/></zeebe:linkedResources>"
  steps:
    - create: p
    - incidents: [post RESOURCE_NOT_FOUND]
