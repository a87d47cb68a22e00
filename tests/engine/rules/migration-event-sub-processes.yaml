- rule: An error's event sub-process has the target's code, and is migrated while it runs.
  model: &kiln8 |
    start -> fire
    salvage: eventSubProcess
      cracked: start error=CRACK
      cracked -> glue
  steps:
    - create: p
    - deploy: |
        q: process
          start -> bake
          recycle: eventSubProcess
            warped: start error=WARP
            warped -> grind
    - {migrate: p, map: {fire: bake, cracked: warped}}
    - {throw: fire, errorCode: WARP}
    - active: [q, recycle, grind]
    - {migrate: p, to: p, map: {recycle: salvage, grind: glue}}
    - records: {salvage MIGRATED: {bpmnProcessId: p, bpmnElementType: EVENT_SUB_PROCESS, version: 1}}
    - complete: grind
    - order: [glue COMPLETED, salvage COMPLETED, p COMPLETED]

- rule: A migration adds or removes an error's event sub-process.
  model: {p.bpmn: *kiln8, q.bpmn: "q: process\n  start -> bake"}
  steps:
    - create: p
    - create: q
    - {migrate: p, to: q, map: {fire: bake}}
    - {migrate: q, to: p, map: {bake: fire}}
    - {throw: fire, errorCode: CRACK}
    - {throw: bake, errorCode: CRACK}
    - records: {INCIDENT CREATED: [{bpmnProcessId: q, errorType: UNHANDLED_ERROR_EVENT}]}
    - jobs: [glue]

- rule: The target's code decides which boundary event catches an escalation, whatever was mapped.
  model: |
    start -> studio
    studio: subProcess
      start2 -> fire
    smoke: boundary on=studio escalation=SMOKE
    smoke -> air
  steps:
    - create: p
    - create: p
    - deploy: |
        start -> studio
        studio: subProcess
          start2 -> fire -> warn
          warn: throw escalation=HEAT
        dust: boundary on=studio escalation=DUST
        heat: boundary on=studio escalation=HEAT
        dust -> sweep
        heat -> cool
    - {migrate: p#1, map: {studio: studio, fire: fire, smoke: dust}}
    - {migrate: p#2, map: {studio: studio, fire: fire, smoke: heat}}
    - complete: fire
    - complete: fire
    - active: [p, p, cool, cool]

- rule: Every run of a non-interrupting event sub-process is migrated, and a mapped start does not evaluate its key.
  model: &visits8 |
    start -> fire
    orders: eventSubProcess
      ordered: start message=order key='="k"' nonInterrupting
      ordered -> note
    visits: eventSubProcess
      knocked: start signal=knock nonInterrupting
      knocked -> greet
    rounds: eventSubProcess
      hour: start duration=PT1H
  steps:
    - create: p
    - publish: order
    - publish: order
    - signal: knock
    - signal: knock
    - deploy: &guests8 |
        q: process
          start -> bake
          sales: eventSubProcess
            sold: start message=sale key==till nonInterrupting
            sold -> wrap
          guests: eventSubProcess
            rang: start signal=ring
            rang -> open
          checks: eventSubProcess
            soon: start duration=PT20M nonInterrupting
    - migrate: p
      map: {fire: bake, orders: sales, ordered: sold, note: wrap, visits: guests, knocked: rang, greet: open}
    - count: {sales MIGRATED: 2, guests MIGRATED: 2}
    - publish: order
    - jobs: [fire, note, note, wrap, greet, greet]

- rule: A mapped signal starts an interrupting event sub-process if its target does.
  model: *visits8
  steps:
    - {create: p, variables: {till: t}}
    - deploy: *guests8
    - {migrate: p, map: {fire: bake, knocked: rang}}
    - signal: knock
    - active: [q, guests, open]
    - records: {SIGNAL_SUBSCRIPTION DELETED: [{signalName: knock, catchEventId: rang, bpmnProcessId: q}]}

- rule: Unmapped start events are closed in the name of the source, and opened in that of the target.
  model: *visits8
  steps:
    - {create: p, variables: {till: t}}
    - deploy: *guests8
    - {migrate: p, map: {fire: bake}}
    - clock: 20m
    - records:
        PROCESS_MESSAGE_SUBSCRIPTION DELETED order: {bpmnProcessId: p, elementId: ordered, correlationKey: k}
        MESSAGE_SUBSCRIPTION DELETED order: {bpmnProcessId: p, correlationKey: k}
        SIGNAL_SUBSCRIPTION DELETED knock: {bpmnProcessId: p, catchEventId: knocked}
        TIMER CANCELED hour: {dueDate: "$time:2031-01-06T01:00:00Z"}
        PROCESS_MESSAGE_SUBSCRIPTION CREATED sale: {bpmnProcessId: q, elementId: sold, correlationKey: t}
        MESSAGE_SUBSCRIPTION CREATED sale: {bpmnProcessId: q, correlationKey: t}
        SIGNAL_SUBSCRIPTION CREATED ring: {bpmnProcessId: q, catchEventId: rang, processDefinitionKey: $definition:q}
        TIMER TRIGGERED soon: {processDefinitionKey: $definition:q}

- rule: The timers of one task are kept, cancelled and created side by side.
  model: |
    start -> fire
    first: boundary on=fire duration=PT1H
    second: boundary on=fire duration=PT2H
    third: boundary on=fire duration=PT3H
    first -> end
    second -> end
    third -> end
  steps:
    - create: p
    - {migrate: p, map: {fire: fire, second: first, third: second}}
    - records:
        TIMER MIGRATED first: [{dueDate: "$time:2031-01-06T02:00:00Z"}]
        TIMER MIGRATED second: [{dueDate: "$time:2031-01-06T03:00:00Z"}]
        TIMER CANCELED: [{targetElementId: first}]
    - count: {TIMER CREATED third: 2}

- rule: Mapped conditions keep their scopes, and an unmapped one is replaced even by an equal one.
  model: &gauges8 |
    start -> and -> fire
    and -> ready -> glaze
    ready: catch condition==heat>900
    warm: boundary on=fire condition==heat>100 nonInterrupting
    hot: boundary on=fire condition==heat>500 nonInterrupting
    warm -> note
    hot -> vent
  steps:
    - create: p
    - deploy: {next.bpmn: *gauges8}
    - {migrate: p, map: {fire: fire, ready: ready, warm: warm}}
    - records:
        CONDITIONAL_SUBSCRIPTION MIGRATED warm: {scopeKey: $element:fire, processDefinitionKey: $definition:p#2}
        CONDITIONAL_SUBSCRIPTION MIGRATED ready: {condition: =heat>900, processDefinitionKey: $definition:p#2}
        CONDITIONAL_SUBSCRIPTION DELETED: [{catchEventId: hot}]
        CONDITIONAL_SUBSCRIPTION CREATED hot: {condition: =heat>500, processDefinitionKey: $definition:p#2}
    - {set: p, variables: {heat: 950}}
    - jobs: [fire, note, vent, glaze]
