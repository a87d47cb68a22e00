- rule: The activities of a completed event sub-process are compensated from outside it.
  differs: Zeebe skips them (source only). Skep leaves no completed work uncompensated.
  model: |
    start -> play -> abort
    abort: end compensate
    onRain: eventSubProcess
      rain: start signal=rain nonInterrupting
      rain -> tent
      tentUndone: boundary on=tent handler=undoTent
      undoTent: job isForCompensation
  steps:
    - create: p
    - signal: rain
    - complete: tent
    - complete: play
    - active: [p, abort, undoTent]
    - complete: undoTent
    - active: []

- rule: A sub-process that ends by a terminate event or an event sub-process is still compensated.
  model: |
    start -> music -> abort
    abort: end compensate
    music: subProcess
      start2 -> band -> play -> stop
      stop: end terminate
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
      onIll: eventSubProcess
        ill: start error
  steps:
    - create: p
    - complete: band
    - complete: play
    - create: p
    - complete: band
    - {throw: play, errorCode: flu}
    - jobs: [undoBand, undoBand]

- rule: A handler runs in the scope of the compensation event, where its error is caught.
  model: |
    start -> music -> abort
    abort: end compensate
    music: subProcess
      start2 -> band
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
    onRefusal: eventSubProcess
      refusal: start error
      refusal -> sue
  steps:
    - create: p
    - complete: band
    - records: {undoBand ACTIVATED: {flowScopeKey: $element:p}}
    - {throw: undoBand, errorCode: refused}
    - active: [p, onRefusal, sue]

- rule: A handler's result reaches the process, even if a completed sub-process had a local variable of that name.
  model: |
    start -> music -> abort
    abort: end compensate
    music: subProcess in:fee==5
      start2 -> band
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
  steps:
    - {create: p, variables: {fee: 1}}
    - complete: band
    - {complete: undoBand, variables: {fee: 0}}
    - variables: {p: {fee: 0}}

- rule: The activities of an ad-hoc sub-process are compensated only after it has completed.
  model: |
    start -> extras -> abort
    start -> decide -> revert
    revert: throw compensate
    abort: end compensate
    extras: adHocSubProcess 'adHoc.activeElementsCollection==["band", "cake"]'
      band
      cake
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
      cakeUndone: boundary on=cake handler=undoCake
      undoCake: job isForCompensation
  steps:
    - create: p
    - complete: band
    - complete: decide
    - jobs: [cake]
    - complete: cake
    - jobs: [undoBand, undoCake]
    - complete: undoBand
    - complete: undoCake
    - active: []

- rule: An ad-hoc sub-process can be a handler.
  model: |
    start -> hall -> abort
    abort: end compensate
    undone: boundary on=hall handler=vacate
    vacate: adHocSubProcess isForCompensation 'adHoc.activeElementsCollection==["sweep"]'
      sweep
  steps:
    - create: p
    - complete: hall
    - records:
        vacate ACTIVATING: {elementInstancePath: [[$element:p, $element:vacate]]}
        undone ACTIVATING: {elementInstancePath: [[$element:p, $element:undone]]}
    - complete: sweep
    - order: [vacate COMPLETED, abort COMPLETED, p COMPLETED]

- rule: A handler that a terminate event has ended neither runs again nor delays a later compensation.
  model: &cut |
    start -> music -> hall -> abort
    abort: end compensate
    hallUndone: boundary on=hall handler=undoHall
    undoHall: job isForCompensation
    music: subProcess
      start2 -> stage -> revert
      start2 -> decide -> stop
      revert: throw compensate
      stop: end terminate
      stage: subProcess
        start3 -> band
        bandUndone: boundary on=band handler=undoBand
        undoBand: job isForCompensation
      onRain: eventSubProcess
        rain: start signal=rain
  steps:
    - create: p
    - complete: band
    - complete: decide
    - complete: hall
    - jobs: [undoHall]
    - complete: undoHall
    - active: []

- rule: A handler that an event sub-process has interrupted neither runs again nor delays a later compensation.
  model: *cut
  steps:
    - create: p
    - complete: band
    - signal: rain
    - complete: hall
    - jobs: [undoHall]
    - complete: undoHall
    - active: []

- rule: The subscription of a terminated handler is deleted, not completed.
  model: *cut
  steps:
    - create: p
    - complete: band
    - complete: decide
    - complete: hall
    - complete: undoHall
    - records: {COMPENSATION_SUBSCRIPTION COMPLETED: [{compensationHandlerId: undoHall}]}
    - order: [undoBand TERMINATED, COMPENSATION_SUBSCRIPTION DELETED]

- rule: An ad-hoc sub-process and its inner instance have subscriptions, which are deleted if nothing triggers them.
  model: |
    start -> trip -> end
    trip: adHocSubProcess 'adHoc.activeElementsCollection==["book"]'
      book
      booked: boundary on=book handler=refund
      refund: job isForCompensation
  steps:
    - create: p
    - complete: book
    - records:
        COMPENSATION_SUBSCRIPTION CREATED: [{compensableActivityId: book},
          {compensableActivityId: trip#innerInstance}, {compensableActivityId: trip}]
    - count: {COMPENSATION_SUBSCRIPTION DELETED: 3}

- rule: A handler keeps a large value of its sub-process when the process's variable of that name changes.
  model: |
    start -> trip -> undo
    undo: throw compensate
    trip: subProcess in:ticket==ticket
      start2 -> book
      booked: boundary on=book handler=refund
      refund: job isForCompensation
  steps:
    - {create: p, variables: {ticket: $text:4000}}
    - complete: book
    - {set: p, variables: {ticket: other}}
    - {activate: refund, answer: {jobs: [{variables: {ticket: $text:4000}}]}}
