- rule: An uncaught escalation is recorded, and its event completes.
  model: |
    start -> warn -> alarm
    warn: throw escalation=503
    alarm: end escalation==level
  steps:
    - {create: p, variables: {level: red}}
    - order: [warn ACTIVATED, '>PROCESS_INSTANCE COMPLETE_ELEMENT warn', warn COMPLETED,
        '>PROCESS_INSTANCE COMPLETE_ELEMENT alarm', alarm COMPLETED, p COMPLETED]
    - records:
        ESCALATION NOT_ESCALATED: [{throwElementId: warn, catchElementId: '', escalationCode: '503'},
          {throwElementId: alarm, escalationCode: red}]

- rule: An escalation code that is not a string causes an incident at the throwing event.
  model: |
    start -> warn
    start -> alarm
    warn: throw escalation==level
    alarm: end escalation==tone
  steps:
    - {create: p, variables: {level: 3}}
    - incidents: [warn EXTRACT_VALUE_ERROR, alarm EXTRACT_VALUE_ERROR]
    - records: {INCIDENT CREATED warn: {jobKey: -1, variableScopeKey: $element:warn}}
    - {set: p, variables: {level: red, tone: high}}
    - resolve: warn
    - resolve: alarm
    - count: {p COMPLETED: 1}

- rule: An interrupting escalation terminates its throw event, and prefers an event sub-process, then a boundary event
    with its code.
  model: |
    start -> shift
    shift: subProcess
      start2 -> warn -> proceed
      warn: throw escalation==level
      onRed: eventSubProcess
        inner: start escalation=red
    any: boundary on=shift escalation
    red: boundary on=shift escalation=red
    amber: boundary on=shift escalation=amber
    any -> end
    red -> end
    amber -> end
  steps:
    - {create: p, variables: {level: amber}}
    - order: [shift TERMINATING, warn TERMINATED, shift TERMINATED, amber COMPLETED, p COMPLETED]
    - {create: p, variables: {level: red}}
    - {create: p, variables: {level: '7'}}
    - records:
        ESCALATION ESCALATED: [{catchElementId: amber, throwElementId: warn}, {catchElementId: inner},
          {catchElementId: any, escalationCode: '7', processInstanceKey: $element:p}]
    - count: {warn TERMINATED: 3, p COMPLETED: 3}

- rule: A boundary event with the escalation's code precedes an event sub-process without a code in the same
    sub-process.
  model: |
    start -> shift
    shift: subProcess
      start2 -> warn
      warn: end escalation=red
      onAny: eventSubProcess
        any: start escalation
        any -> note
    red: boundary on=shift escalation=red
    red -> evacuate
  steps:
    - create: p
    - jobs: [evacuate]

- rule: A non-interrupting boundary event completes before the event that escalates, and both paths continue.
  model: |
    start -> shift
    shift: subProcess
      start2 -> warn -> again -> proceed
      warn: throw escalation=amber
      again: throw escalation=red
    amber: boundary on=shift escalation=amber nonInterrupting
    any: boundary on=shift escalation nonInterrupting
    amber -> note
    any -> phone
  steps:
    - create: p
    - jobs: [note, phone, proceed]
    - order: [warn ACTIVATED, amber ACTIVATING, amber COMPLETED, warn COMPLETING, any COMPLETED, again COMPLETED]

- rule: An escalation end event completes after a non-interrupting event sub-process is activated, and the scope waits
    for that.
  model: &alarm |
    start -> alarm
    alarm: end escalation=red
    onAny: eventSubProcess
      any: start escalation nonInterrupting
      any -> note
  steps:
    - create: p
    - active: [p, onAny, note]
    - order: [alarm ACTIVATED, onAny ACTIVATED, alarm COMPLETED]
    - complete: note
    - count: {p COMPLETED: 1}

- rule: An escalation start event with the code precedes one without.
  model: |
    start -> alarm
    alarm: end escalation=red
    onAny: eventSubProcess
      any: start escalation
    onRed: eventSubProcess
      red: start escalation=red
  steps:
    - create: p
    - order: [alarm TERMINATED, red COMPLETED, onRed COMPLETED, p COMPLETED]
    - count: {any ACTIVATED: 0}

- rule: Each iteration catches its own escalation, and an interrupting boundary event ends all iterations.
  model: |
    start -> wards
    wards: subProcess each==[1,2]
      start2 -> warn -> visit -> alarm
      warn: throw escalation=amber
      alarm: end escalation=red
      onAmber: eventSubProcess
        amber: start escalation=amber nonInterrupting
        amber -> note
    red: boundary on=wards escalation=red
    red -> evacuate
  steps:
    - create: p
    - jobs: [visit, visit, note, note]
    - complete: visit
    - active: [p, evacuate]
    - count: {alarm TERMINATED: 1, wards TERMINATED: 3}

- rule: An escalation of a called instance reaches the caller's boundary events and event sub-processes.
  model: |
    p: process
      start -> delegate
      delegate: callActivity calls=night
      amber: boundary on=delegate escalation=amber nonInterrupting
      red: boundary on=delegate escalation=red
      amber -> phone
      red -> evacuate
      onGreen: eventSubProcess
        green: start escalation=green nonInterrupting
        green -> note
    night: process
      start2 -> round
      round: subProcess
        start3 -> hint -> warn -> visit -> alarm
        hint: throw escalation=green
        warn: throw escalation=amber
        alarm: throw escalation=red
  steps:
    - create: p
    - jobs: [note, phone, visit]
    - complete: visit
    - jobs: [note, phone, evacuate]
    - order: [night TERMINATED, delegate TERMINATED, red COMPLETED]
    - records:
        ESCALATION ESCALATED: {processInstanceKey: $element:night, catchElementId: red, throwElementId: alarm}

- rule: An escalation event completes before the start event of a non-interrupting event sub-process is activated.
  model: *alarm
  steps:
    - create: p
    - order: [alarm COMPLETED, any ACTIVATING]

- rule: An escalation from an interrupting event sub-process reaches the boundary of the enclosing sub-process.
  model: |
    start -> shift
    shift: subProcess
      start2 -> visit
      onFall: eventSubProcess
        fall: start error
        fall -> alarm
        alarm: end escalation=red
    red: boundary on=shift escalation=red
    red -> phone
  steps:
    - create: p
    - {throw: visit, errorCode: fall}
    - active: [p, phone]

- rule: An event sub-process can pass the escalation that interrupted its scope on to the boundary of that scope.
  model: |
    start -> desk
    desk: subProcess
      start2 -> ask
      ask: end escalation=help
      onHelp: eventSubProcess
        lead: start escalation=help
        lead -> pass
        pass: end escalation=help
    chief: boundary on=desk escalation=help
    chief -> decide
  steps:
    - create: p
    - active: [p, decide]
    - records:
        ESCALATION ESCALATED: [{throwElementId: ask, catchElementId: lead},
          {throwElementId: pass, catchElementId: chief}]
