- rule: Every expression of an activity must parse.
  steps:
    - {deploy: "start -> a\na: job in:x==1+", status: 400}
    - {deploy: "start -> a\na: job out:x==1+", status: 400}
    - {deploy: "start -> a\na: job job==1+", status: 400}
    - {deploy: "start -> a\na: sendTask job=a retries==1+", status: 400}
    - {deploy: "start -> a\na: job each==1+", status: 400}
    - {deploy: "start -> a\na: job each==x collect==1+ into=y", status: 400}
    - {deploy: "start -> a\na: job each==x until==1+", status: 400}
    - {deploy: "start -> a\na: callActivity calls==1+", status: 400}
    - {deploy: "start -> a\na: receiveTask message=m key==1+", status: 400}
    - {deploy: "start -> a\na: scriptTask script.expression==1+ script.resultVariable=x", status: 400}
    - deploy: |
        start -> a
        a: businessRuleTask calledDecision.decisionId==1+ calledDecision.resultVariable=x
      status: 400
    - {deploy: "start -> a\na: userTask assignmentDefinition.assignee==1+", status: 400}
    - {deploy: "start -> a\na: userTask assignmentDefinition.candidateGroups==1+", status: 400}
    - {deploy: "start -> a\na: userTask assignmentDefinition.candidateUsers==1+", status: 400}
    - {deploy: "start -> a\na: userTask taskSchedule.dueDate==1+", status: 400}
    - {deploy: "start -> a\na: userTask taskSchedule.followUpDate==1+", status: 400}
    - {deploy: "start -> a\na: adHocSubProcess completionCondition==1+\n  b", status: 400}
    - {deploy: "start -> a\na: adHocSubProcess adHoc.activeElementsCollection==1+\n  b", status: 400}

- rule: Conditions, correlation keys and collections must be expressions.
  steps:
    - {deploy: "start -> xor -[x]-> end", status: 400}
    - {deploy: "start -> xor -[= 1+]-> end", status: 400}
    - {deploy: "start -> a\na: catch message=m key=k", status: 400}
    - {deploy: "start -> a\na: job each=x", status: 400}
    - {deploy: "start -> a\na: job each==x collect=y into=z", status: 400}
    - {deploy: "start -> a\na: catch condition=", status: 400}
    - {deploy: "start -> a\na: catch condition==1+", status: 400}
    - {deploy: "a: start condition=", status: 400}
    - {deploy: "start -> a\na: job\nb -> end\nb: boundary on=a condition==1+", status: 400}
    - {deploy: "start\na: eventSubProcess\n  a2: start condition=", status: 400}

- rule: The source of an output must be an expression.
  steps:
    - {deploy: "start -> a\na: job out:x=", status: 400}
    - {deploy: "start -> a\na: job out:x=y", status: 400}

- rule: The target of a mapping is a path that is no reserved word.
  steps:
    - {deploy: "start -> a\na: job in:==1", status: 400}
    - {deploy: "start -> a\na: job out:==1", status: 400}
    - {deploy: "start -> a\na: job in:x?==1", status: 400}
    - {deploy: "start -> a\na: job out:x..y==1", status: 400}
    - {deploy: "start -> a\na: job in:null==1", status: 400}
    - {deploy: "start -> a\na: job out:then==1", status: 400}

- rule: Constant candidates are lists without empty items, and constant dates are valid.
  steps:
    - {deploy: "start -> a\na: userTask assignmentDefinition.candidateUsers=ann,", status: 400}
    - {deploy: "start -> a\na: userTask assignmentDefinition.candidateGroups=,hr", status: 400}
    - {deploy: "start -> a\na: userTask assignmentDefinition.candidateGroups=hr,,it", status: 400}
    - {deploy: "start -> a\na: userTask taskSchedule.dueDate=2031", status: 400}
    - {deploy: "start -> a\na: userTask taskSchedule.followUpDate=soon", status: 400}
    - {deploy: "start -> a\na: userTask 'assignmentDefinition.candidateUsers= ann , 7'", status: 200}

- rule: Header keys are unique and not reserved.
  steps:
    - {deploy: "start -> a\na: job header:x=1 header:x=2", status: 400}
    - deploy: |
        start -> a
        a: job
          <zeebe:taskHeaders><zeebe:header key="io.camunda.zeebe:x" value="1"/></zeebe:taskHeaders>
      status: 400

- rule: A script or rule task has exactly one complete implementation.
  steps:
    - {deploy: "start -> a\na: scriptTask", status: 400}
    - {deploy: "start -> a\na: scriptTask script.expression==1 script.resultVariable=x job=a", status: 400}
    - {deploy: "start -> a\na: scriptTask script.expression==1 script.resultVariable=", status: 400}
    - {deploy: "start -> a\na: scriptTask script.expression= script.resultVariable=x", status: 400}
    - deploy: |
        start -> a
        a: businessRuleTask calledDecision.decisionId= calledDecision.resultVariable=x
      status: 400

- rule: The name of a start message or signal is a constant string.
  steps:
    - {deploy: "a: start message", status: 400}
    - {deploy: "a: start message=", status: 400}
    - {deploy: "a: start message==x", status: 400}
    - {deploy: "a: start message==true", status: 400}
    - {deploy: "a: start signal==x", status: 400}
    - {deploy: "a: start signal==1", status: 400}
    - {deploy: "a: start signal=s\nb: start signal=s", status: 400}
    - {deploy: "a: start signal==string(1)\nb: start message==string(1)", status: 200}

- rule: A signal event names a signal, and a catch event has a definition.
  steps:
    - {deploy: "start -> a\na: end signal", status: 400}
    - {deploy: "start -> a\na: end signal=", status: 400}
    - {deploy: "start -> a\na: throw signal=", status: 400}
    - {deploy: "start -> a\na: catch signal=", status: 400}
    - {deploy: "start -> a\na: job\nb -> end\nb: boundary on=a signal=", status: 400}
    - {deploy: "start\na: eventSubProcess\n  a2: start signal=", status: 400}
    - {deploy: "start -> a\na: catch", status: 400}
    - deploy: |
        start -> a
        a: manualTask
        b -> end
        b: boundary on=a signal=s
        start: start signal=s
      status: 200

- rule: A constant timer is valid, and that of a start event reads no variable.
  steps:
    - {deploy: "a: start cycle=often", status: 400}
    - {deploy: "a: start date=soon", status: 400}
    - {deploy: "a: start duration=long", status: 400}
    - {deploy: "a: start cycle==x", status: 400}
    - {deploy: "a: start date==x", status: 400}
    - {deploy: "start -> a\na: catch duration=long", status: 400}
    - {deploy: "start -> a\na: catch date==1+", status: 400}
    - {deploy: "start -> a\na: job\nb -> end\nb: boundary on=a cycle=often nonInterrupting", status: 400}
    - {deploy: "start -> a\na: job\nb -> end\nb: boundary on=a duration==1+", status: 400}
    - {deploy: "start\na: eventSubProcess\n  a2: start date=soon", status: 400}

- rule: A thrown escalation has a code, and those that a scope catches are distinct.
  steps:
    - {deploy: "start -> a\na: throw escalation", status: 400}
    - {deploy: "start -> a\na: throw escalation=", status: 400}
    - {deploy: "start -> a\na: end escalation", status: 400}
    - {deploy: "start -> a\na: end escalation=", status: 400}
    - {deploy: "start -> a\na: job\nb -> end\nb: boundary on=a escalation", status: 400}
    - deploy: |
        start -> a
        a: callActivity calls=q
        b -> end
        b: boundary on=a escalation
        c -> end
        c: boundary on=a escalation
      status: 400
    - deploy: |
        start -> a
        a: callActivity calls=q
        b -> end
        b: boundary on=a escalation=e
        c -> end
        c: boundary on=a escalation=e
      status: 400
    - deploy: |
        start
        a: eventSubProcess
          a2: start escalation=
        b: eventSubProcess
          b2: start escalation=
      status: 400
    - deploy: |
        start
        a: eventSubProcess
          a2: start escalation=e
        b: eventSubProcess
          b2: start escalation=e
      status: 400
    - deploy: |
        start
        a: eventSubProcess
          a2: start escalation
        b: eventSubProcess
          b2: start escalation=e
      status: 200

- rule: Conditional start events of one scope have distinct conditions.
  steps:
    - {deploy: "a: start condition==x\nb: start condition==x", status: 400}
    - deploy: |
        start
        a: eventSubProcess
          a2: start condition==x
        b: eventSubProcess
          b2: start condition==x
      status: 400
    - deploy: |
        start
        a: eventSubProcess
          a2: start condition==x
        b: eventSubProcess
          b2: start condition==y
      status: 200

- rule: A link has a name and one catch event, which is in its scope.
  steps:
    - {deploy: "start -> a\na: throw link=", status: 400}
    - {deploy: "start -> a\na: throw link=l\nb: catch link=m", status: 400}
    - {deploy: "start -> a\na: throw link=l\nb: catch link=l\nc: catch link=l", status: 400}
    - deploy: |
        start -> a
        a: throw link=l
        b: subProcess
          start2
          c: catch link=l
      status: 400
    - deploy: |
        start -> a
        a: eventBasedGateway
        a -> b
        a -> c
        b: catch link=l
        c: catch signal=s
      status: 400
    - deploy: |
        start -> a
        a: throw link=l
        b: throw link=l
        c: catch link=l
        c -> end
      status: 200

- rule: Link catch events need different names, even in different scopes.
  steps:
    - deploy: |
        start -> a
        a: subProcess
          start2
          b: catch link=l
        c: subProcess
          start3
          d: catch link=l
      status: 400

- rule: A loop of activities needs an element that waits.
  steps:
    - {deploy: "start -> a -> b -> a\nb: task\na: manualTask", status: 400}
    - {deploy: "start -> a -> b -> a\nb: task\na: task each==[1]", status: 400}
    - {deploy: "start -> a -> b -> a\nb: task\na: subProcess\n  start2", status: 400}
    - deploy: |
        start -> a -> b -> a
        b: task
        a: subProcess
          start2 -> xor -[= x]-> wait
          xor -[default]-> end
      status: 400
    - {deploy: "start -> a\na: callActivity calls=p", status: 400}
    - {deploy: "start -> a\na: callActivity calls=p each==[1]", status: 400}
    - {deploy: "start -> a -> b -> a\nb: task\na: userTask", status: 200}
    - {deploy: "start -> a -> b -> a\nb: task\na: scriptTask job=a", status: 200}
    - {deploy: "start -> a -> b -> a\nb: task\na: businessRuleTask job=a", status: 200}
    - {deploy: "start -> a -> b -> a\nb: task\na: subProcess\n  start2 -> wait", status: 200}
    - {deploy: "start -> wait -> a\na: callActivity calls=p", status: 200}

- rule: An input or property refers to a secret by an expression, not in a string.
  steps:
    - {deploy: "start -> a\na: job in:x=camunda.secrets.pin", status: 400}
    - deploy: |
        start -> a
        a: job in:x='=["PIN camunda.secrets.pin"]'
      status: 400
    - deploy: |
        start -> a
        a: job
          <zeebe:properties><zeebe:property name="x" value="camunda.secrets.pin"/></zeebe:properties>
      status: 400
    - deploy: |
        start -> a
        a: job in:x='="PIN " + camunda.secrets.`door-pin`'
      status: 200

- rule: The expressions of an ad-hoc sub-process may be empty.
  steps:
    - deploy: |
        start -> a
        a: adHocSubProcess completionCondition= adHoc.activeElementsCollection=
          b
      status: 200

- rule: A loop with a script or a decision is refused if nothing in it waits.
  steps:
    - deploy: |
        start -> a -> b -> a
        b: task
        a: scriptTask script.expression==1 script.resultVariable=x
      status: 400
    - deploy: |
        start -> a -> b -> a
        b: task
        a: businessRuleTask calledDecision.decisionId=d calledDecision.resultVariable=x
      status: 400

- rule: Link events do not count as waiting in a loop.
  steps:
    - deploy: |
        start -> a
        a: task
        c -> a -> b
        b: throw link=l
        c: catch link=l
      status: 400

- rule: No singular extension element occurs twice.
  steps:
    - {deploy: "start -> a\na: manualTask ioMapping.\n  <zeebe:ioMapping/>", status: 400}
    - {deploy: "start -> a\na: job listener:end=x\n  <zeebe:executionListeners/>", status: 400}
    - {deploy: "start -> a\na: job header:a=b\n  <zeebe:taskHeaders/>", status: 400}
    - {deploy: "start -> a\na: sendTask job=x linkedResources.\n  <zeebe:linkedResources/>", status: 400}
    - {deploy: "start -> a\na: user\n  <zeebe:userTask/>", status: 400}
    - {deploy: "start -> a\na: user assignmentDefinition.\n  <zeebe:assignmentDefinition/>", status: 400}
    - {deploy: "start -> a\na: user formDefinition.formId=x\n  <zeebe:formDefinition formId='y'/>", status: 400}
    - {deploy: "start -> a\na: user taskSchedule.\n  <zeebe:taskSchedule/>", status: 400}
    - {deploy: "start -> a\na: user priorityDefinition.\n  <zeebe:priorityDefinition/>", status: 400}
    - {deploy: "start -> a\na: user taskListeners.\n  <zeebe:taskListeners/>", status: 400}
    - {deploy: "start -> a\na: businessRuleTask job=x\n  <zeebe:taskDefinition type='y'/>", status: 400}
    - deploy: "start -> a\na: scriptTask script.expression==1 script.resultVariable=x\n  <zeebe:script/>"
      status: 400
    - {deploy: "p: process versionTag.value=x\n  <zeebe:versionTag value='y'/>\n  start", status: 400}

- rule: A secret is an entry of a context, but not in a list or in a context that a condition selects.
  steps:
    - deploy: "start -> a\na: job 'in:x=={pin: camunda.secrets.pin}'"
    - {deploy: "start -> a\na: job in:x==[1,camunda.secrets.pin]", status: 400}
    - {deploy: "start -> a\na: job 'in:x==if open then 1 else {pin: camunda.secrets.pin}'", status: 400}

- rule: The business id of a call may be empty, and its expression must parse.
  steps:
    - deploy: "start -> a\na: callActivity calls=q calledElement.businessId="
    - {deploy: "start -> a\na: callActivity calls=q calledElement.businessId==1+", status: 400}

- rule: The priority of a user task is a valid expression or an integer up to 100.
  steps:
    - {deploy: "start -> a\na: user priorityDefinition.priority==1+", status: 400}
    - {deploy: "start -> a\na: user priorityDefinition.priority=high", status: 400}
    - {deploy: "start -> a\na: user priorityDefinition.priority=101", status: 400}
    - {deploy: "start -> a\na: user priorityDefinition.priority=7.5", status: 400}

- rule: The priority of a user task is not blank.
  steps:
    - {deploy: "start -> a\na: user priorityDefinition.priority=' '", status: 400}

- rule: An event without a job cannot have two task definitions.
  steps:
    - {deploy: "start -> a\na: end job=x\n  <zeebe:taskDefinition type='y'/>", status: 400}

- rule: An ad-hoc sub-process cannot have its settings twice.
  steps:
    - {deploy: "start -> a\na: adHocSubProcess adHoc.\n  b\n  <zeebe:adHoc/>", status: 400}

- rule: A send task that would publish its message without a job is refused.
  differs: Zeebe accepts the model, and raises an incident at the task. Skep shows the fault before an instance runs.
  steps:
    - deploy: "start -> a\na: sendTask message=sent publishMessage.correlationKey==id"
      status: 400
      answer: ~taskDefinition

- rule: A model may have its children in another order than the XSD demands, and unknown attributes in its diagram.
  differs: Zeebe refuses the model. Skep has no XSD validator, and checks the parts that it executes.
  model: |
    <definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" targetNamespace="urn:rules">
      <process id="p" isExecutable="true"><startEvent id="start"/><documentation>Late.</documentation></process>
      <BPMNDiagram xmlns="http://www.omg.org/spec/BPMN/20100524/DI"><BPMNPlane tint="red"/></BPMNDiagram>
    </definitions>
  steps:
    - create: p
    - count: {p COMPLETED: 1}

- rule: A form key beside a form id, an empty completion condition and a compensation of the outer scope are accepted.
  steps:
    - deploy: "start -> a\na: user formDefinition.formKey=old formDefinition.formId=new"
    - deploy: "start -> a\na: adHocSubProcess completionCondition=\n  b"
    - deploy: |
        start -> book
        undo: boundary on=book handler=refund
        refund: job isForCompensation
        stop: eventSubProcess
          late: start duration=PT1H
          revert: end compensate=book
          late -> revert
      status: 200

- rule: Two boundary events of one activity cannot wait for one message name, even with different keys.
  steps:
    - deploy: |
        start -> pack
        a: boundary on=pack message=stop key==buyer
        b: boundary on=pack message=stop key==seller
      status: 400
