- rule: A compensation event without anything to compensate passes through.
  model: |
    start -> revert -> abort
    revert: throw compensate
    abort: end compensate
  steps:
    - create: p
    - records: {revert COMPLETED: {bpmnEventType: COMPENSATION}, abort COMPLETED: {bpmnEventType: COMPENSATION}}
    - active: []

- rule: A compensation event starts the handlers of all completed activities together, and waits for them.
  model: &party |
    start -> hall -> band -> revert -> end
    revert: throw compensate
    hallUndone: boundary on=hall handler=undoHall
    undoHall: job isForCompensation
    bandUndone: boundary on=band handler=undoBand
    undoBand: job isForCompensation
  steps:
    - create: p
    - complete: hall
    - records:
        COMPENSATION_SUBSCRIPTION CREATED: {compensableActivityId: hall,
          compensableActivityInstanceKey: $element:hall, compensableActivityScopeKey: $element:p,
          compensationHandlerId: undoHall, throwEventId: '', throwEventInstanceKey: -1,
          compensationHandlerInstanceKey: -1, processInstanceKey: $element:p, processDefinitionKey: $definition:p,
          tenantId: <default>}
    - complete: band
    - complete: undoHall
    - active: [p, revert, undoBand]
    - records:
        COMPENSATION_SUBSCRIPTION COMPLETED: {throwEventId: revert, throwEventInstanceKey: $element:revert,
          compensationHandlerInstanceKey: $element:undoHall}
    - complete: undoBand
    - order: [revert ACTIVATED, hallUndone ACTIVATING, hallUndone COMPLETED, undoHall ACTIVATED, undoBand COMPLETED,
        COMPENSATION_SUBSCRIPTION COMPLETED, revert COMPLETED, p COMPLETED]

- rule: The records of a handler and its boundary event have the event type COMPENSATION.
  model: *party
  steps:
    - create: p
    - complete: hall
    - complete: band
    - complete: undoHall
    - cancel: p
    - records:
        hallUndone COMPLETED: {bpmnEventType: COMPENSATION}
        undoHall ACTIVATED: {bpmnEventType: COMPENSATION}
        undoHall COMPLETED: {bpmnEventType: COMPENSATION}
        undoBand TERMINATED: {bpmnEventType: COMPENSATION}

- rule: A cancellation deletes the subscriptions, and terminates the handlers with their incidents.
  model: *party
  steps:
    - create: p
    - complete: hall
    - complete: band
    - {fail: undoHall, retries: 0}
    - incidents: [undoHall JOB_NO_RETRIES]
    - cancel: p
    - order: [revert TERMINATED, undoHall TERMINATED, p TERMINATED]
    - count: {COMPENSATION_SUBSCRIPTION DELETED: 2, INCIDENT RESOLVED: 1}
    - create: p
    - complete: hall
    - cancel: p
    - count: {COMPENSATION_SUBSCRIPTION DELETED: 3}

- rule: A cancellation deletes the subscriptions before it terminates the handlers.
  model: *party
  steps:
    - create: p
    - complete: hall
    - complete: band
    - cancel: p
    - order: [COMPENSATION_SUBSCRIPTION DELETED, undoHall TERMINATED]

- rule: A handler applies its mappings, and continues after incidents of its inputs, its job and its outputs.
  model: |
    start -> hall -> abort
    hall: manualTask
    abort: end compensate
    undone: boundary on=hall handler=refund
    refund: job isForCompensation 'in:sum==assert(rent, rent > 0)' 'out:loss==assert(sum - fee, fee > 0)'
  steps:
    - create: p
    - incidents: [refund IO_MAPPING_ERROR]
    - {set: p, variables: {rent: 90}}
    - resolve: refund
    - {fail: refund, retries: 0}
    - {patch: jobs/$job:refund, changeset: {retries: 1}}
    - resolve: refund
    - complete: refund
    - incidents: [refund IO_MAPPING_ERROR]
    - {set: p, variables: {fee: 5}}
    - resolve: refund
    - variables: {p: {rent: 90, fee: 5, loss: 85}, refund: {sum: 90}}
    - order: [refund COMPLETED, COMPENSATION_SUBSCRIPTION COMPLETED, abort COMPLETED, p COMPLETED]

- rule: Compensation inside a sub-process spares the outer scope, and a handler's variables are merged upward.
  model: |
    start -> hall -> music -> end
    hallUndone: boundary on=hall handler=undoHall
    undoHall: job isForCompensation
    music: subProcess in:fee==0
      start2 -> band -> abort
      abort: end compensate
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
  steps:
    - create: p
    - complete: hall
    - complete: band
    - jobs: [undoBand]
    - {complete: undoBand, variables: {fee: 7, told: true}}
    - variables: {p: {told: true}, music: {fee: 7}}
    - records: {COMPENSATION_SUBSCRIPTION DELETED: [{compensationHandlerId: undoHall}]}
    - active: []

- rule: Compensation descends into completed sub-processes, and runs their own handlers too.
  model: |
    start -> music -> empty -> revert -> abort
    revert: throw compensate
    abort: end compensate
    musicUndone: boundary on=music handler=undoMusic
    undoMusic: job isForCompensation
    music: subProcess
      start2 -> stage
      stage: subProcess
        start3 -> band -> piano
        bandUndone: boundary on=band handler=undoBand
        undoBand: job isForCompensation
        pianoUndone: boundary on=piano handler=undoPiano
        undoPiano: job isForCompensation
    empty: subProcess
      start4 -> end4
  steps:
    - create: p
    - complete: band
    - complete: piano
    - jobs: [undoMusic, undoBand, undoPiano]
    - order: [undoMusic ACTIVATED, undoBand ACTIVATED]
    - complete: undoBand
    - complete: undoPiano
    - active: [p, revert, undoMusic]
    - complete: undoMusic
    - active: []

- rule: Nothing inside an active sub-process is compensated from outside, not even a completed inner one.
  model: |
    start -> music
    start -> decide -> revert -> abort
    revert: throw compensate=music
    abort: end compensate
    music: subProcess
      start2 -> sets -> rehearse
      sets: subProcess each==[1,2]
        start3 -> band
        bandUndone: boundary on=band handler=undoBand
        undoBand: job isForCompensation
  steps:
    - create: p
    - complete: band
    - complete: band
    - complete: decide
    - active: [p, music, rehearse]
    - complete: rehearse
    - count: {COMPENSATION_SUBSCRIPTION TRIGGERED: 0, COMPENSATION_SUBSCRIPTION DELETED: 6, p COMPLETED: 1}

- rule: Completed iterations are not compensated while their multi-instance activity is active.
  model: &iterations |
    start -> sets
    start -> table
    start -> decide -> abort
    abort: end compensate
    table: job each==[1,2]
    tableUndone: boundary on=table handler=undoTable
    undoTable: job isForCompensation
    sets: subProcess each==[1,2]
      start2 -> band
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
  steps:
    - create: p
    - complete: band
    - complete: table
    - complete: decide
    - jobs: [band, table]
    - count: {abort COMPLETED: 1}

- rule: A multi-instance activity is compensated once, and an activity inside it once for each iteration.
  model: *iterations
  steps:
    - create: p
    - complete: band
    - complete: band
    - complete: table
    - complete: table
    - complete: decide
    - jobs: [undoBand, undoBand, undoTable]
    - complete: undoBand
    - complete: undoBand
    - complete: undoTable
    - active: []

- rule: A compensation event in an iteration concerns only that iteration, and an interruption deletes the rest.
  model: |
    start -> sets
    sets: subProcess each==[1,2,3]
      start2 -> band -> revert -> end2
      revert: throw compensate
      end2: end out:last==loopCounter
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
    storm: boundary on=sets signal=storm
    storm -> shelter
  steps:
    - create: p
    - complete: band
    - jobs: [band, band, undoBand]
    - complete: band
    - complete: band
    - complete: undoBand#2
    - variables: {p: {last: 2}}
    - count: {revert COMPLETED: 1}
    - signal: storm
    - active: [p, shelter]
    - count: {COMPENSATION_SUBSCRIPTION TRIGGERED: 3}
    - order: [COMPENSATION_SUBSCRIPTION DELETED, COMPENSATION_SUBSCRIPTION DELETED, storm COMPLETED]

- rule: A reference selects one activity, whose handler runs once for each completion.
  model: |
    start -> hall -> band -> xor -[= more]-> band
    xor -[default]-> abort
    abort: end compensate=band
    hallUndone: boundary on=hall handler=undoHall
    undoHall: job isForCompensation
    bandUndone: boundary on=band handler=undoBand
    undoBand: job isForCompensation
  steps:
    - create: p
    - complete: hall
    - {complete: band, variables: {more: true}}
    - {complete: band, variables: {more: false}}
    - jobs: [undoBand, undoBand]
    - complete: undoBand
    - complete: undoBand
    - active: []

- rule: Of two events that refer to one sub-process, one compensates it and the other passes through.
  model: |
    start -> hall -> sets -> and -> revert -> tell
    and -> again -> tell
    revert: throw compensate=sets
    again: throw compensate=sets
    hallUndone: boundary on=hall handler=undoHall
    undoHall: job isForCompensation
    sets: subProcess each==[1,2]
      start2 -> band
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
  steps:
    - create: p
    - complete: hall
    - complete: band
    - complete: band
    - jobs: [undoBand, undoBand, tell]
    - complete: undoBand
    - complete: undoBand
    - jobs: [tell, tell]

- rule: A call activity is compensated only when completed, and only by its own handler.
  model: |
    p: process
      start -> agency -> abort
      start -> decide -> revert
      agency: callActivity calls=booking
      revert: throw compensate=agency
      abort: end compensate
      agencyUndone: boundary on=agency handler=undoAgency
      undoAgency: job isForCompensation
    booking: process
      start2 -> band
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
  steps:
    - create: p
    - complete: decide
    - jobs: [band]
    - complete: band
    - jobs: [undoAgency]
    - complete: undoAgency
    - active: []

- rule: The activities of a terminated sub-process are not compensated.
  model: |
    start -> hall -> music
    hallUndone: boundary on=hall handler=undoHall
    undoHall: job isForCompensation
    music: subProcess
      start2 -> band -> failed
      failed: end error=ill
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
    ill: boundary on=music error=ill
    ill -> abort
    abort: end compensate
  steps:
    - create: p
    - complete: hall
    - complete: band
    - jobs: [undoHall]
    - records: {COMPENSATION_SUBSCRIPTION DELETED: [{compensationHandlerId: undoBand}]}

- rule: An event sub-process compensates itself and its enclosing scope, but a sub-process inside it only itself.
  model: |
    start -> hall -> music
    hallUndone: boundary on=hall handler=undoHall
    undoHall: job isForCompensation
    music: subProcess
      start2 -> band -> play
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
      onIll: eventSubProcess
        ill: start error
        ill -> doctor -> ride -> abort
        abort: end compensate
        doctorUndone: boundary on=doctor handler=undoDoctor
        undoDoctor: job isForCompensation
        ride: subProcess
          start3 -> taxi -> revert
          revert: end compensate
          taxiUndone: boundary on=taxi handler=undoTaxi
          undoTaxi: job isForCompensation
  steps:
    - create: p
    - complete: hall
    - complete: band
    - {throw: play, errorCode: flu}
    - complete: doctor
    - complete: taxi
    - jobs: [undoTaxi]
    - complete: undoTaxi
    - jobs: [undoBand, undoDoctor]
    - complete: undoBand
    - complete: undoDoctor
    - order: [abort COMPLETED, onIll COMPLETED, music COMPLETED, p COMPLETED]

- rule: A reference in an event sub-process selects a completed activity inside it or beside it.
  model: |
    start -> hall -> band -> play
    hallUndone: boundary on=hall handler=undoHall
    undoHall: job isForCompensation
    bandUndone: boundary on=band handler=undoBand
    undoBand: job isForCompensation
    playUndone: boundary on=play handler=undoPlay
    undoPlay: job isForCompensation
    onRain: eventSubProcess
      rain: start signal=rain nonInterrupting
      rain -> tent -> first -> second -> third
      tentUndone: boundary on=tent handler=undoTent
      undoTent: job isForCompensation
      first: throw compensate=play
      second: throw compensate=band
      third: end compensate=tent
  steps:
    - create: p
    - complete: hall
    - complete: band
    - signal: rain
    - complete: tent
    - jobs: [play, undoBand]
    - complete: undoBand
    - jobs: [play, undoTent]
    - complete: undoTent
    - active: [p, play]

- rule: Tasks that need no worker can be compensated, and can be handlers.
  model: |
    start -> plan -> carry -> sum -> rate -> abort
    abort: end compensate
    plan: task
    carry: manualTask each==[1,2] sequential
    sum: scriptTask script.expression==1 script.resultVariable=total
    rate: businessRuleTask calledDecision.decisionId=fee calledDecision.resultVariable=fee
    b1: boundary on=plan handler=drop
    b2: boundary on=carry handler=fetch
    b3: boundary on=sum handler=clear
    b4: boundary on=rate handler=rerate
    drop: task isForCompensation
    fetch: manualTask isForCompensation each==[1,2] sequential
    clear: scriptTask isForCompensation script.expression==0 script.resultVariable=total
    rerate: businessRuleTask isForCompensation calledDecision.decisionId=fee calledDecision.resultVariable=back
  steps:
    - deploy: {fees.dmn: 'fee: 4'}
    - create: p
    - count: {COMPENSATION_SUBSCRIPTION COMPLETED: 4, p COMPLETED: 1}
    - variables: {p: {total: 0, fee: 4, back: 4}}

- rule: User, receive and send tasks can be compensated, and can be handlers.
  model: |
    start -> sign -> stamp -> hear -> mail -> abort
    abort: end compensate
    sign: user
    stamp: userTask
    hear: receiveTask message=yes key='="k"'
    mail: sendTask job=mail
    b1: boundary on=sign handler=revoke
    b2: boundary on=stamp handler=erase
    b3: boundary on=hear handler=listen
    b4: boundary on=mail handler=recall
    revoke: user isForCompensation
    erase: userTask isForCompensation
    listen: receiveTask isForCompensation message=sorry key='="k"'
    recall: sendTask isForCompensation job=recall
  steps:
    - create: p
    - post: user-tasks/$task:sign/completion
    - complete: stamp
    - publish: 'yes'
    - complete: mail
    - post: user-tasks/$task:revoke/completion
    - complete: erase
    - publish: sorry
    - complete: recall
    - count: {COMPENSATION_SUBSCRIPTION COMPLETED: 4, p COMPLETED: 1}

- rule: A sub-process, a call activity and a multi-instance activity can be handlers.
  model: |
    p: process
      start -> hall -> band -> guests -> abort
      hall: scriptTask job=hall
      band: businessRuleTask job=band
      abort: end compensate
      b1: boundary on=hall handler=vacate
      b2: boundary on=band handler=dismiss
      b3: boundary on=guests handler=excuse
      vacate: subProcess isForCompensation
        start2 -> sweep
      dismiss: callActivity isForCompensation calls=notice
      excuse: subProcess isForCompensation each==[1,2]
        start3 -> phone
    notice: process
      start4 -> write
  steps:
    - create: p
    - complete: hall
    - complete: band
    - complete: guests
    - complete: sweep
    - complete: write
    - complete: phone
    - count: {abort COMPLETED: 0}
    - complete: phone
    - active: []

- rule: A handler cannot have flows.
  steps:
    - deploy: |
        start -> hall
        hallUndone: boundary on=hall handler=undoHall
        undoHall: job isForCompensation
        undoHall -> end
      status: 400
    - deploy: |
        start -> hall -> undoHall
        hallUndone: boundary on=hall handler=undoHall
        undoHall: job isForCompensation
      status: 400

- rule: A handler with a boundary event is refused.
  steps:
    - deploy: |
        start -> hall
        hallUndone: boundary on=hall handler=undoHall
        undoHall: job isForCompensation
        late: boundary on=undoHall duration=PT1H
        late -> end
      status: 400

- rule: Compensation needs a handler, always waits, and cannot start an event sub-process.
  steps:
    - deploy: |
        start -> hall
        undone: boundary on=hall compensate
      status: 400
    - deploy: |
        start -> revert
        revert: throw
          <compensateEventDefinition waitForCompletion="false"/>
      status: 400
    - deploy: |
        start -> abort
        abort: end
          <compensateEventDefinition waitForCompletion="false"/>
      status: 400
    - deploy: |
        start -> hall
        onUndo: eventSubProcess
          undo: start compensate
      status: 400

- rule: A subscription is triggered before its handler is activated.
  model: |
    start -> hall -> abort
    abort: end compensate
    hallUndone: boundary on=hall handler=undoHall
    undoHall: job isForCompensation
  steps:
    - create: p
    - complete: hall
    - order: [COMPENSATION_SUBSCRIPTION TRIGGERED, undoHall ACTIVATING]

- rule: The subscription of a sub-process without a handler is triggered and completed with those inside it.
  model: |
    start -> music -> abort
    abort: end compensate
    music: subProcess
      start2 -> band
      bandUndone: boundary on=band handler=undoBand
      undoBand: job isForCompensation
  steps:
    - create: p
    - complete: band
    - complete: undoBand
    - records:
        COMPENSATION_SUBSCRIPTION TRIGGERED: [{compensableActivityId: music}, {compensationHandlerId: undoBand}]
        COMPENSATION_SUBSCRIPTION COMPLETED: [{compensationHandlerId: undoBand}, {compensableActivityId: music}]

- rule: Of a multi-instance handler, only the body has the event type COMPENSATION.
  model: |
    start -> guests -> abort
    abort: end compensate
    undone: boundary on=guests handler=excuse
    excuse: task isForCompensation each==[1]
  steps:
    - create: p
    - complete: guests
    - records: {excuse COMPLETED: [{bpmnEventType: UNSPECIFIED}, {bpmnEventType: COMPENSATION}]}
