- rule: A deployment records each definition with its version, tag and deployment, and then itself.
  model: &project
    loan.bpmn: "p: process versionTag.value=spring\n  start -> lend"
    fees.dmn: "base: 1\nfee @spring base: base + 1"
    card.form: '{"id": "card", "versionTag": "spring"}'
    scan.rpa: '{"id": "scan", "versionTag": "spring"}'
  steps:
    - order: [PROCESS CREATED, DECISION_REQUIREMENTS CREATED, DECISION CREATED, FORM CREATED, DEPLOYMENT CREATED]
    - records:
        PROCESS CREATED: &first {version: 1, versionTag: spring, deploymentKey: "$deployment:"}
        DECISION CREATED fee: {<<: *first, decisionRequirementsKey: $drg:fees, decisionName: fee}
        FORM CREATED card: {<<: *first, resourceName: card.form, duplicate: false}
        RESOURCE CREATED scan: *first
        DECISION_REQUIREMENTS CREATED fees: {decisionRequirementsVersion: 1, namespace: "urn:rules"}
        DEPLOYMENT CREATED: {processesMetadata: [{processDefinitionKey: $definition:p}]}

- rule: A checksum is the first 16 bytes of the BLAKE3 hash of its resource.
  differs: Zeebe uses MD5, with which a changed file can be made to pass as unchanged.
  model: {note.txt: abc}
  steps:
    - records: {RESOURCE CREATED: {checksum: ZDezrDhGUTP/tjt1JzqNtQ==}}

- rule: An unchanged deployment creates nothing, and reports the existing versions.
  model: *project
  steps:
    - deploy: *project
    - count: {DEPLOYMENT CREATED: 2, PROCESS CREATED: 1, DECISION CREATED: 2, FORM CREATED: 1, RESOURCE CREATED: 1}
    - records:
        DEPLOYMENT CREATED:
          processesMetadata: [{duplicate: true, processDefinitionKey: $definition:p}]
          decisionRequirementsMetadata: [{duplicate: true, decisionRequirementsKey: $drg:fees}]
          decisionsMetadata: [&same {duplicate: true, version: 1}, *same]
          formMetadata: [*same]
          resourceMetadata: [*same]

- rule: One changed resource gives all resources of its deployment a new version, also when it is rolled back.
  model: *project
  steps:
    - deploy: {<<: *project, card.form: '{"id": "card"}'}
    - deploy: *project
    - records:
        PROCESS CREATED: &three [{version: 1}, {version: 2}, {version: 3}]
        DECISION CREATED fee: *three
        FORM CREATED: *three
        RESOURCE CREATED: *three

- rule: A renamed model, decision file or form gets a new version.
  model:
    a.bpmn: start
    a.form: &card '{"id": "card"}'
    a.dmn: &fees |
      <definitions id="fees" name="Fees" namespace="n" xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/">
      <decision id="fee" name="Fee"><literalExpression><text>1</text></literalExpression></decision></definitions>
  steps:
    - deploy: {b.bpmn: start}
    - deploy: {b.form: *card}
    - deploy: {b.dmn: *fees}
    - count: {PROCESS CREATED: 2, FORM CREATED: 2, DECISION CREATED: 2}

- rule: A renamed robot script gets a new version.
  model: {a.rpa: *card}
  steps:
    - deploy: {b.rpa: *card}
    - records: {DEPLOYMENT CREATED: {resourceMetadata: [{version: 2, resourceName: b.rpa}]}}

- rule: Any other file is versioned by its name.
  model: {terms.md: old}
  steps:
    - deploy: {terms.md: old}
    - deploy: {terms.md: new}
    - deploy: {rules.json: new}
    - records:
        RESOURCE CREATED: [{version: 1}, {resourceId: terms.md, version: 2}, {resourceId: rules.json, version: 1}]

- rule: An XML file is a process if it is BPMN, and else a plain resource.
  steps:
    - deploy:
        loan.xml: <definitions xmlns="http://www.omg.org/spec/BPMN/20100524/MODEL" targetNamespace="n">
          <process id="p" isExecutable="true"><startEvent id="start"/></process></definitions>
    - deploy: {shelves.xml: <shelves/>}
    - count: {PROCESS CREATED: 1, RESOURCE CREATED shelves.xml: 1}

- rule: A decision file is no duplicate if another file has since replaced one of its decisions.
  model: {fees.dmn: "fee: 1"}
  steps:
    - deploy: {sale.dmn: "fee: 0"}
    - deploy: {fees.dmn: "fee: 1"}
    - records: {DECISION CREATED: *three}

- rule: A deployment reaches every partition with the same keys.
  settings: {ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3}
  model: *project
  steps:
    - records:
        PROCESS CREATED: [&process {key: $definition:p}, *process, *process]
        DECISION CREATED fee: [&decision {key: $decision:fee}, *decision, *decision]
        DEPLOYMENT CREATED: [&deployment {key: "$deployment:"}, *deployment, *deployment]
        COMMAND_DISTRIBUTION DISTRIBUTING: [{partitionId: 2}, {partitionId: 3}]
    - order: [COMMAND_DISTRIBUTION STARTED, COMMAND_DISTRIBUTION ACKNOWLEDGED, COMMAND_DISTRIBUTION FINISHED]
    - deploy: *project
    - count: {PROCESS CREATED: 3}

- rule: Only executable processes are deployed, and what has no behaviour is ignored.
  model: |
    p: process
      <laneSet id="lanes"><lane id="desk"><flowNodeRef>start</flowNodeRef></lane></laneSet>
      start -> end
      <dataObject id="book"/>
      <dataObjectReference id="copy" dataObjectRef="book"/>
      <dataStoreReference id="shelf"/>
    q: process
      start2
    reader: process isExecutable=false
      read: serviceTask
      ask: callActivity calls=missing calledElement.bindingType=deployment
    <collaboration id="all"><participant id="library" processRef="p"/><participant id="town"/></collaboration>
    <message id="unused"/>
    <error id="orphan"/>
  steps:
    - create: p
    - count: {PROCESS CREATED: 2, p COMPLETED: 1}

- rule: One invalid resource or repeated id rejects the whole deployment.
  steps:
    - {deploy: {}, status: 400}
    - {deploy: {a.bpmn: start, b.bpmn: "q: process\n  lend"}, status: 400}
    - {deploy: {a.bpmn: <broken}, status: 400}
    - {deploy: "p: process isExecutable=false\n  start", status: 400}
    - {deploy: {a.bpmn: start, b.bpmn: start -> end}, status: 400}
    - {deploy: {a.dmn: "fee: 1", b.dmn: "fee: 2"}, status: 400}
    - {deploy: {a.dmn: *fees, fees.dmn: "fine: 2"}, status: 400}
    - {deploy: {a.dmn: "fee: 1 +"}, status: 400}
    - {deploy: {a.form: *card, b.form: *card}, status: 400}
    - {deploy: {a.form: "{}"}, status: 400}
    - {deploy: {a.form: '{"id": " "}'}, status: 400}
    - {deploy: {a.rpa: *card, b.rpa: *card}, status: 400}
    - {deploy: {a.rpa: "{}"}, status: 400}
    - {deploy: {a.rpa: '{"id": " "}'}, status: 400}
    - {deploy: {a.rpa: "{"}, status: 400}
    - count: {PROCESS CREATED: 0, DEPLOYMENT CREATED: 0}

- rule: A deployment must have what a model binds to it, unless the id is an expression.
  steps:
    - deploy: "start -> a\na: callActivity calls==name calledElement.bindingType=deployment"
    - {create: p, variables: {name: fine}}
    - incidents: [a CALLED_ELEMENT_ERROR]
    - deploy: "start -> a\na: callActivity calls=fine calledElement.bindingType=deployment"
      status: 400
      answer: "~process with id 'fine' in current deployment"
    - deploy: "start -> a\na: user formDefinition.formId=card formDefinition.bindingType=deployment"
      status: 400
      answer: "~form with id 'card' in current deployment"
    - deploy: |
        start -> a
        a: businessRuleTask
          <zeebe:calledDecision decisionId="fee" resultVariable="fee" bindingType="deployment"/>
      status: 400
      answer: "~decision with id 'fee' in current deployment"

- rule: The event of a deployment lists its resources without their content.
  differs: Zeebe's list is empty. Skep's shows which files were sent.
  model: start
  steps:
    - records: {DEPLOYMENT CREATED: {resources: [{resourceName: model.bpmn, resource: ''}]}}

- rule: An unchanged deployment is recorded on one partition only.
  differs: Zeebe records it on every partition. The others have nothing to change.
  settings: {ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3}
  model: start
  steps:
    - deploy: start
    - count: {DEPLOYMENT CREATED: 4}

- rule: A decision needs a name.
  steps:
    - deploy:
        fees.dmn: |
          <definitions id="fees" name="Fees" namespace="n" xmlns="https://www.omg.org/spec/DMN/20191111/MODEL/">
          <decision id="fee"><literalExpression><text>1</text></literalExpression></decision></definitions>
      status: 400

- rule: A deployed file can be fetched with its id, tag and content.
  model: {arm.rpa: '{"id": "lift", "versionTag": "slow"}', notes.txt: Mind the step.}
  steps:
    - {get: resources/$resource:lift, answer: {resourceId: lift, resourceName: arm.rpa, version: 1, versionTag: slow}}
    - {get: resources/$resource:notes.txt/content/binary, answer: Mind the step.}
    - {get: "resources/$deployment:", status: 404}

- rule: A deployment must have each resource and form that is linked by deployment.
  model: &parts {arm.rpa: &arm '{"id": "lift"}', card.form: &card6 '{"id": "card", "components": []}'}
  steps:
    - deploy:
        arm.rpa: *arm
        p.bpmn: &links "start -> load\nload: job\n  <zeebe:linkedResources><zeebe:linkedResource resourceId='lift'
          bindingType='deployment' resourceType='RPA' linkName='a'/><zeebe:linkedResource resourceId='card'
          bindingType='deployment' resourceType='form' linkName='b'/></zeebe:linkedResources>"
      status: 400
      answer: "~form with id 'card'"
    - {deploy: {card.form: *card6, p.bpmn: *links}, status: 400, answer: "~resource with id 'lift'"}
    - deploy: {<<: *parts, p.bpmn: *links}
    - create: p
    - jobs: [load]

- rule: A linked resource needs no link name.
  model: "start -> load\nload: job\n  <zeebe:linkedResources><zeebe:linkedResource resourceId='lift'
    bindingType='latest' resourceType='RPA'/></zeebe:linkedResources>"
  steps:
    - count: {PROCESS CREATED: 1}

- rule: A note at a compensation event is not taken for its handler.
  model: |
    start -> load -> revert
    <textAnnotation id="hint"/>
    <association id="line" sourceRef="undo" targetRef="hint"/>
    revert: throw compensate
    undo: boundary on=load handler=unload
    unload: job isForCompensation each==[1,2]
  steps:
    - create: p
    - complete: load
    - jobs: [unload, unload]
