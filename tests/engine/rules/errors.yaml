- rule: An error ends its task without cancelling the job, and the boundary event with its code precedes one without.
  model: &card |
    start -> charge -> end
    other: boundary on=charge error
    expired: boundary on=charge error=expired
    declined: boundary on=charge error=402 out:reason==text
    other -> inspect
    expired -> renew
    declined -> dun
  steps:
    - create: p
    - {throw: charge, errorCode: expired, errorMessage: too old}
    - jobs: [renew]
    - order: [charge TERMINATING, charge TERMINATED, expired ACTIVATED,
        '>PROCESS_INSTANCE COMPLETE_ELEMENT expired', expired COMPLETED]
    - records: {JOB * charge: [{intent: CREATED}, {intent: ERROR_THROWN, errorCode: expired, errorMessage: too old}]}
    - create: p
    - {throw: charge, errorCode: '402'}
    - create: p
    - {throw: charge, errorCode: Expired}
    - jobs: [renew, dun, inspect]

- rule: The variables of an error stay in its boundary event, except for what an output maps.
  model: *card
  steps:
    - create: p
    - {throw: charge, errorCode: expired, variables: {text: old}}
    - variables: {p: {}, expired: {text: old}, charge: {}}
    - records: {JOB ERROR_THROWN: {variables: {text: old}}}
    - create: p
    - {throw: charge, errorCode: '402', variables: {text: poor}}
    - variables: {p: {reason: poor}, declined: {text: poor}}

- rule: An error is caught at its task, else by an event sub-process of its scope, else at the boundary of that scope.
  model: &nested |
    start -> repair -> end
    repair: subProcess
      start2 -> weld
      atTask: boundary on=weld error=gas
      atTask -> refill
      onGas: eventSubProcess
        gas: start error=gas
      onHeat: eventSubProcess
        heat: start error=heat
        heat -> cool
    hot: boundary on=repair error=heat
    rest: boundary on=repair error=
    hot -> scrap
    rest -> report
  steps:
    - create: p
    - {throw: weld, errorCode: gas}
    - jobs: [refill]
    - create: p
    - {throw: weld, errorCode: heat}
    - jobs: [refill, cool]
    - create: p
    - {throw: weld, errorCode: rust, variables: {depth: 2}}
    - jobs: [refill, cool, report]
    - variables: {p: {}, rest: {depth: 2}}

- rule: An error from an interrupting event sub-process is caught at the boundary of the enclosing sub-process.
  differs: Zeebe raises an incident. The model has a handler for the error.
  model: *nested
  steps:
    - create: p
    - {throw: weld, errorCode: heat}
    - {throw: cool, errorCode: heat}
    - jobs: [scrap]

- rule: The variables of an error that starts an event sub-process reach the process.
  model: *nested
  steps:
    - create: p
    - {throw: weld, errorCode: heat, variables: {degrees: 900}}
    - variables: {p: {degrees: 900}}
    - count: {VARIABLE CREATED: 1}

- rule: A boundary event with the error's code precedes an event sub-process without a code in the same sub-process.
  model: |
    start -> repair
    repair: subProcess
      start2 -> weld
      onAny: eventSubProcess
        any: start error
        any -> report
    hot: boundary on=repair error=heat
    hot -> cool
  steps:
    - create: p
    - {throw: weld, errorCode: heat}
    - jobs: [cool]

- rule: An error start event with the code precedes one without, and neither catches errors of the other's
    sub-process.
  model: |
    start -> weld
    onAny: eventSubProcess
      any: start error
      any -> report
    onHeat: eventSubProcess
      heat: start error=heat
      heat -> cool
  steps:
    - create: p
    - {throw: weld, errorCode: rust}
    - create: p
    - {throw: weld, errorCode: heat}
    - jobs: [report, cool]
    - {throw: cool, errorCode: heat}
    - records: {INCIDENT CREATED: [{errorType: UNHANDLED_ERROR_EVENT, elementInstanceKey: $element:cool}]}

- rule: An error of a called instance terminates it, and is caught at the call activity.
  model: |
    p: process
      start -> order
      order: callActivity calls=supply
      missing: boundary on=order error=stock
      missing -> end
    supply: process
      start2 -> pick
  steps:
    - create: p
    - {throw: pick, errorCode: stock, variables: {item: bolt}}
    - order: [order TERMINATING, pick TERMINATED, supply TERMINATED, order TERMINATED, missing COMPLETED, p COMPLETED]
    - variables: {p: {}, missing: {item: bolt}}

- rule: An event sub-process catches the error of one iteration, and a boundary event ends all iterations.
  model: |
    start -> rooms
    rooms: subProcess each==[1,2,3]
      start2 -> paint
      onDamp: eventSubProcess
        damp: start error=damp
    fire: boundary on=rooms error=fire
    fire -> end
  steps:
    - create: p
    - {throw: paint, errorCode: damp}
    - order: [paint TERMINATED, onDamp ACTIVATED, damp COMPLETED, onDamp COMPLETED, rooms COMPLETED]
    - jobs: [paint, paint]
    - {throw: paint, errorCode: fire, variables: {floor: 2}}
    - count: {rooms TERMINATED: 3, fire COMPLETED: 1, JOB CANCELED: 1, p COMPLETED: 1}
    - variables: {p: {}, fire: {floor: 2}}

- rule: An error of one instance of a multi-instance task ends all of them.
  model: |
    start -> paint
    paint: job each==[1,2]
    fire: boundary on=paint error=fire
    fire -> flee
  steps:
    - create: p
    - {throw: paint, errorCode: fire, variables: {floor: 2}}
    - active: [p, flee]
    - variables: {p: {}, fire: {floor: 2}}

- rule: An error end event evaluates its code, has an incident until that is caught, and is then terminated with its
    scope.
  model: |
    start -> audit
    audit: subProcess
      start2 -> failed
      failed: end error==verdict
    fraud: boundary on=audit error=fraud
    fraud -> end
  steps:
    - create: p
    - incidents: [failed EXTRACT_VALUE_ERROR]
    - {set: failed, variables: {verdict: typo}}
    - resolve: failed
    - resolve: failed
    - incidents: [failed UNHANDLED_ERROR_EVENT]
    - records:
        INCIDENT CREATED: {jobKey: -1, elementInstanceKey: $element:failed, variableScopeKey: $element:failed}
    - {set: failed, variables: {verdict: fraud}}
    - resolve: failed
    - order: [failed ACTIVATED, audit TERMINATING, failed TERMINATED, audit TERMINATED, fraud COMPLETED, p COMPLETED]

- rule: The worker of a message throw or end event can throw an error to an enclosing scope.
  model: |
    start -> mail
    mail: subProcess
      start2 -> offer -> invoice
      offer: throw message job=offer
      invoice: end message job=invoice
    bounced: boundary on=mail error=bounced
    bounced -> phone
  steps:
    - create: p
    - {throw: offer, errorCode: bounced}
    - create: p
    - complete: offer
    - {throw: invoice, errorCode: bounced}
    - jobs: [phone, phone]

- rule: An uncaught error blocks its job until the incident is resolved, and sets no variables.
  model: &bare |
    start -> weld -> end
  steps:
    - create: p
    - {throw: weld, errorCode: rust, errorMessage: deep, variables: {depth: 2}}
    - records:
        INCIDENT CREATED: {errorType: UNHANDLED_ERROR_EVENT, elementId: weld, errorMessage: ~deep,
          jobKey: $job:weld, elementInstanceKey: $element:weld, variableScopeKey: $element:weld}
    - {throw: weld, errorCode: rust, status: 409}
    - {fail: weld, retries: 2, status: 409}
    - {complete: weld, status: 409}
    - {activate: weld, answer: {jobs: []}}
    - resolve: weld
    - {activate: weld, answer: {jobs: [{elementId: weld, variables: {}}]}}
    - complete: weld
    - active: []
    - count: {VARIABLE CREATED: 0}

- rule: A cancellation resolves the incident of an uncaught error.
  model: *bare
  steps:
    - create: p
    - {throw: weld, errorCode: rust}
    - cancel: p
    - incidents: []
    - active: []
    - count: {'>JOB CANCEL': 0}
    - {complete: weld, status: 404}

- rule: An error message above 10,000 characters is shortened.
  model: *bare
  steps:
    - create: p
    - {throw: weld, errorCode: rust, errorMessage: $text:10000}
    - create: p
    - {throw: weld, errorCode: rust, errorMessage: $text:10001}
    - records: {JOB ERROR_THROWN: [{errorMessage: $text:10000}, {errorMessage: ~x...}]}

- rule: An error from an interrupting event sub-process of a called instance reaches the caller.
  model: |
    p: process
      start -> order
      order: callActivity calls=supply
      missing: boundary on=order error=stock
      missing -> refund
    supply: process
      start2 -> pick
      onStock: eventSubProcess
        stock: start error=stock
        stock -> again
        again: end error=stock
  steps:
    - create: p
    - {throw: pick, errorCode: stock}
    - active: [p, refund]

- rule: The job record of an uncaught error keeps its element id.
  differs: Zeebe replaces it with NO_CATCH_EVENT_FOUND (source only). The id shows where the error was thrown.
  model: *bare
  steps:
    - create: p
    - {throw: weld, errorCode: rust}
    - records: {JOB ERROR_THROWN: {elementId: weld}}
