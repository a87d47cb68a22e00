- rule: Mapped boundary events keep their message names, keys, signal names and due dates.
  model: &old |
    start -> rent
    call: boundary on=rent message=called key='="k"'
    bell: boundary on=rent signal=rang
    late: boundary on=rent duration=PT1H
    call -> end
    bell -> end
    late -> end
  steps:
    - create: p
    - deploy: &new |
        q: process
          start -> lease
          mail: boundary on=lease message=mailed key='="other"' nonInterrupting
          horn: boundary on=lease signal=honked nonInterrupting
          due: boundary on=lease duration=PT5H nonInterrupting
          mail -> read
          horn -> look
          due -> remind
    - {migrate: p, map: {rent: lease, call: mail, bell: horn, late: due}}
    - records:
        PROCESS_MESSAGE_SUBSCRIPTION MIGRATED called:
          {elementId: mail, bpmnProcessId: q, correlationKey: k, interrupting: false}
        MESSAGE_SUBSCRIPTION MIGRATED called: {bpmnProcessId: q, correlationKey: k, interrupting: false}
        SIGNAL_SUBSCRIPTION MIGRATED rang: {catchEventId: horn, processDefinitionKey: $definition:q}
        TIMER MIGRATED due: {dueDate: "$time:2031-01-06T01:00:00Z", processDefinitionKey: $definition:q}
    - publish: called
    - publish: called
    - signal: rang
    - clock: 1h
    - jobs: [rent, read, read, look, remind]
    - records: {MESSAGE_SUBSCRIPTION CORRELATED: {bpmnProcessId: q, interrupting: false}}

- rule: A mapped message event interrupts if its target does.
  model: *new
  steps:
    - create: q
    - deploy: *old
    - {migrate: q, map: {lease: rent, mail: call}}
    - {publish: mailed, correlationKey: other}
    - records: {PROCESS_MESSAGE_SUBSCRIPTION CORRELATED: {elementId: call, interrupting: true}}
    - order: [rent TERMINATED, call COMPLETED, p COMPLETED]

- rule: Unmapped boundary events are closed, and those of the target are opened at the migration.
  model: *old
  steps:
    - create: p
    - clock: 30m
    - deploy: *new
    - {publish: mailed, correlationKey: other, timeToLive: 60000}
    - {migrate: p, map: {rent: lease}}
    - count:
        MESSAGE_SUBSCRIPTION DELETED called: 1
        PROCESS_MESSAGE_SUBSCRIPTION DELETED called: 1
        SIGNAL_SUBSCRIPTION DELETED rang: 1
        TIMER CANCELED late: 1
    - records: {TIMER CREATED due: {dueDate: "$time:2031-01-06T05:30:00Z"}}
    - signal: honked
    - jobs: [rent, read, look]

- rule: A message subscription on another partition is migrated.
  settings: {ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3}
  model: *old
  steps:
    - create: p
    - create: p
    - deploy: *new
    - {migrate: p#1, map: {rent: lease, call: mail}}
    - {migrate: p#2, map: {rent: lease, call: mail}}
    - count: {MESSAGE_SUBSCRIPTION MIGRATED: 2}
    - publish: called
    - jobs: [rent, rent, read]

- rule: Mapped events must keep their type and their element, and new ones must be able to subscribe.
  model: |
    start -> rent -> clean -> check
    call: boundary on=rent message=called key='="k"'
    late: boundary on=rent duration=PT1H
    later: boundary on=rent duration=PT2H
    dry: boundary on=clean duration=PT1H
    claim: boundary on=check message=claimed key==missing
    call -> end
    late -> end
    later -> end
    dry -> end
    claim -> end
  steps:
    - create: p
    - {migrate: p, map: {rent: rent}, status: 409}
    - {migrate: p, map: {rent: rent, call: call, late: dry}, status: 409}
    - {migrate: p, map: {rent: rent, call: call, late: late, later: late}, status: 409}
    - {migrate: p, map: {rent: clean, call: dry}, status: 409}
    - {migrate: p, map: {rent: check}, status: 409}
    - count: {TIMER CANCELED: 0}

- rule: Catch events and receive tasks wait for what they waited for before.
  model: |
    start -> and -> call
    and -> bell
    and -> late
    and -> post
    call: catch message=called key='="k"'
    bell: catch signal=rang
    late: catch duration=PT1H
    post: receiveTask message=posted key='="k"'
  steps:
    - create: p
    - deploy: |
        start -> mail -> read -> horn -> look -> due -> remind -> box -> open
        mail: catch message=mailed key==missing
        horn: catch signal=honked
        due: catch duration=PT5H
        box: receiveTask message=boxed key==missing
    - {migrate: p, map: {call: horn, bell: mail, late: due, post: box}, status: 409}
    - {migrate: p, map: {call: mail, bell: horn, late: due, post: box}}
    - publish: called
    - publish: posted
    - signal: rang
    - clock: 1h
    - jobs: [read, look, remind, open]

- rule: The events of an event-based gateway are kept, closed and opened like boundary events.
  model: |
    start -> race -> call
    race -> late
    race: eventBasedGateway
    call: catch message=called key='="k"'
    late: catch duration=PT1H
  steps:
    - create: p
    - deploy: |
        start -> first -> mail -> read
        first -> horn
        first: eventBasedGateway
        mail: catch message=mailed key==missing
        horn: catch signal=honked
    - {migrate: p, map: {race: first, call: mail}}
    - count: {TIMER CANCELED: 1, SIGNAL_SUBSCRIPTION CREATED: 1}
    - publish: called
    - active: [p, read]

- rule: A mapped timer that has fired does not start again.
  model: *new
  steps:
    - create: q
    - clock: 5h
    - deploy: {next.bpmn: *new}
    - {migrate: q, map: {lease: lease, mail: mail, due: due, remind: remind}}
    - count: {TIMER CREATED: 1}

- rule: A mapped cycle keeps its due date and repetitions, and continues with the target's interval.
  model: "start -> rent\nlate -> remind\nlate: boundary on=rent cycle=R2/PT1H nonInterrupting"
  steps:
    - create: p
    - deploy: "start -> rent\nlate -> remind\nlate: boundary on=rent cycle=R9/PT3H nonInterrupting"
    - {migrate: p, map: {rent: rent, late: late}}
    - clock: 1h
    - records: {TIMER CREATED: {dueDate: "$time:2031-01-06T04:00:00Z", repetitions: 1}}

- rule: The start events of event sub-processes are kept if mapped, and else closed and opened.
  model: &handlers |
    start -> rent
    overdue: eventSubProcess
      late: start duration=PT1H
      late -> collect
    called: eventSubProcess
      call: start message=called key='="k"' nonInterrupting
      call -> talk
  steps:
    - create: p
    - publish: called
    - publish: called
    - deploy: &otherHandlers |
        start -> rent
        expired: eventSubProcess
          due: start duration=PT5H
          due -> tow -> bill
        honked: eventSubProcess
          horn: start signal=honked nonInterrupting
          horn -> look
    - {migrate: p, map: {rent: rent, late: due, called: honked, talk: look}}
    - count: {honked MIGRATED: 2, MESSAGE_SUBSCRIPTION DELETED: 1}
    - signal: honked
    - jobs: [rent, talk, talk, look]
    - clock: 1h
    - active: [p, expired, tow]

- rule: A scope that an event sub-process has interrupted opens no subscriptions at a migration.
  model: *handlers
  steps:
    - create: p
    - clock: 1h
    - deploy: *otherHandlers
    - {migrate: p, map: {overdue: expired, collect: tow}}
    - count: {TIMER CREATED due: 0, SIGNAL_SUBSCRIPTION CREATED: 0}
    - complete: collect
    - complete: bill
    - order: [expired COMPLETED, p COMPLETED]

- rule: Errors and escalations are caught by the events of the target.
  model: |
    start -> trip
    trip: subProcess
      start2 -> rent
      flat: boundary on=rent error=flat
      flat -> end
  steps:
    - create: p
    - deploy: |
        start -> trip
        trip: subProcess
          start2 -> rent
          dent: boundary on=rent error=dent
          dent -> tell -> repair
          tell: throw escalation=damage
        told: boundary on=trip escalation=damage nonInterrupting
        told -> claim
        wrecked: eventSubProcess
          wreck: start error=wreck
          wreck -> tow
    - {migrate: p, map: {trip: trip, rent: rent, flat: dent}}
    - {throw: rent, errorCode: dent}
    - jobs: [repair, claim]
    - {throw: repair, errorCode: wreck}
    - {migrate: p, map: {wrecked: wrecked, tow: tow}}
    - complete: tow
    - active: []

- rule: A mapped conditional event takes the target's condition.
  differs: Zeebe keeps the old condition. In Skep the instance waits for what its model shows.
  model: &far "start -> rent\nfar -> end\nfar: boundary on=rent condition==miles>100"
  steps:
    - create: p
    - deploy: &farther "start -> rent\nfarther -> tow\nfarther: boundary on=rent condition==miles>500"
    - {migrate: p, map: {rent: rent, far: farther}}
    - {set: p, variables: {miles: 200}}
    - jobs: [rent]
    - {set: p, variables: {miles: 600}}
    - jobs: [tow]

- rule: An unmapped conditional event is replaced by that of the target, which is evaluated at once.
  model: *farther
  steps:
    - {create: p, variables: {miles: 200}}
    - deploy: *far
    - {migrate: p, map: {rent: rent}}
    - order: [CONDITIONAL_SUBSCRIPTION DELETED farther, CONDITIONAL_SUBSCRIPTION CREATED far, far COMPLETED]

- rule: A completed task stays compensable if its boundary event is mapped.
  model: &booked |
    start -> book -> rent
    undo: boundary on=book handler=refund
    refund: job isForCompensation
  steps:
    - create: p
    - complete: book
    - deploy: &reserved |
        start -> reserve -> rent -> revert
        revert: throw compensate
        back: boundary on=reserve handler=release
        release: job isForCompensation
        late: boundary on=reserve duration=PT1H
        late -> end
    - {migrate: p, map: {rent: rent, undo: back}}
    - records:
        COMPENSATION_SUBSCRIPTION MIGRATED:
          {compensableActivityId: reserve, compensationHandlerId: release, processDefinitionKey: $definition:p}
    - complete: rent
    - jobs: [release]

- rule: A compensation is kept if only its task is mapped.
  differs: Zeebe drops it (source only). Skep leaves no completed work uncompensated.
  model: *booked
  steps:
    - create: p
    - complete: book
    - deploy: *reserved
    - {migrate: p, map: {rent: rent, book: reserve}}
    - count: {COMPENSATION_SUBSCRIPTION DELETED: 0}
    - complete: rent
    - complete: release
    - active: []

- rule: An active task becomes compensable by the target's handler.
  model: *booked
  steps:
    - create: p
    - deploy: *reserved
    - {migrate: p, map: {book: reserve}}
    - complete: book
    - complete: rent
    - jobs: [release]

- rule: A compensation is not mapped to another type of event.
  model: *booked
  steps:
    - create: p
    - complete: book
    - deploy: *reserved
    - {migrate: p, map: {rent: rent, undo: late}, status: 400}

- rule: A compensation is not mapped to another depth.
  model: *booked
  steps:
    - create: p
    - complete: book
    - deploy: &inner |
        start -> plan -> rent -> revert
        revert: throw compensate
        plan: subProcess
          start2 -> reserve
          back: boundary on=reserve handler=release
          release: job isForCompensation
    - {migrate: p, map: {rent: rent, undo: back}, status: 409}

- rule: A mapped compensation takes its completed sub-process along.
  model: |
    start -> prepare -> rent
    prepare: subProcess
      start2 -> book
      undo: boundary on=book handler=refund
      refund: job isForCompensation
  steps:
    - create: p
    - complete: book
    - deploy: *inner
    - {migrate: p, map: {rent: rent, undo: back}}
    - complete: rent
    - jobs: [release]

- rule: The events of a gateway are neither detached, merged nor changed in type.
  model: |
    start -> race -> soon -> after
    race -> late
    race -> bell
    race: eventBasedGateway
    soon: catch duration=PT1H
    late: catch duration=PT2H
    after: catch duration=PT3H
    bell: catch signal=rang
  steps:
    - create: p
    - {migrate: p, map: {race: race, soon: after}, status: 409}
    - {migrate: p, map: {race: race, soon: late, late: late}, status: 409}
    - {migrate: p, map: {race: race, soon: bell}, status: 409}

- rule: The start of an event sub-process is not mapped into another scope, and its message is opened anew if unmapped.
  model: |
    start -> trip
    trip: subProcess
      start2 -> rent
    called: eventSubProcess
      call: start message=called key==phone
  steps:
    - {create: p, variables: {phone: a, address: b}}
    - deploy: |
        start -> trip
        trip: subProcess
          start2 -> rent
          mailed: eventSubProcess
            mail: start message=mailed key==address
            mail -> read
    - {migrate: p, map: {trip: trip, rent: rent, call: mail}, status: 409}
    - {migrate: p, map: {trip: trip, rent: rent}}
    - {publish: called, correlationKey: a}
    - {publish: mailed, correlationKey: b}
    - active: [p, trip, mailed, read]

- rule: A migration is rejected if a new timer or signal cannot be evaluated.
  model: |
    start -> rent -> clean -> check
    dry: boundary on=clean duration==missing
    bell: boundary on=check signal==missing
    dry -> end
    bell -> end
  steps:
    - create: p
    - {migrate: p, map: {rent: clean}, status: 409}
    - {migrate: p, map: {rent: check}, status: 409}

- rule: Conditional event sub-processes are migrated while they run, and their starts are mapped, closed and opened.
  model: &watched |
    start -> rent
    worn: eventSubProcess
      far: start condition==miles>100 nonInterrupting
      far -> service
  steps:
    - create: p
    - {set: p, variables: {miles: 101}}
    - {set: p, variables: {miles: 102}}
    - deploy: {next.bpmn: *watched}
    - {migrate: p, map: {rent: rent, worn: worn, service: service, far: far}}
    - count: {worn MIGRATED: 2, worn ACTIVATED: 2, CONDITIONAL_SUBSCRIPTION MIGRATED far: 1}
    - deploy: |
        start -> rent
        empty: eventSubProcess
          dry: start condition==fuel<1
          dry -> tow
    - {migrate: p, map: {rent: rent, worn: empty, service: tow}}
    - {set: p, variables: {miles: 103}}
    - jobs: [rent, service, service]
    - {set: p, variables: {fuel: 0}}
    - {migrate: p, map: {empty: empty, tow: tow}}
    - jobs: [tow]
    - count: {CONDITIONAL_SUBSCRIPTION CREATED dry: 1}

- rule: A compensation is not mapped out of its sub-process, and is dropped without a mapping.
  model: |
    start -> prepare -> rent
    prepare: subProcess
      start2 -> book
      undo: boundary on=book handler=refund
      refund: job isForCompensation
  steps:
    - create: p
    - complete: book
    - deploy: |
        start -> reserve -> rent -> revert
        revert: throw compensate
        back: boundary on=reserve handler=release
        release: job isForCompensation
    - {migrate: p, map: {rent: rent, undo: none}, status: 400}
    - {migrate: p, map: {rent: rent, undo: back}, status: 409}
    - {migrate: p, map: {rent: rent}}
    - records: {COMPENSATION_SUBSCRIPTION DELETED: {processDefinitionKey: $definition:p#1}}
    - complete: rent
    - active: []

- rule: A mapped timer stays if an unmapped event had the id of its target.
  model: |
    start -> rent
    first: boundary on=rent duration=PT1H
    second: boundary on=rent duration=PT2H
    first -> remind
    second -> tow
  steps:
    - create: p
    - deploy: "start -> rent\nsecond -> remind\nsecond: boundary on=rent duration=PT1H"
    - {migrate: p, map: {rent: rent, first: second}}
    - clock: 1h
    - jobs: [remind]

- rule: A mapped signal stays if an unmapped event had the id of its target.
  model: |
    start -> rent
    first: boundary on=rent signal=rang
    second: boundary on=rent signal=honked
    first -> remind
    second -> tow
  steps:
    - create: p
    - deploy: "start -> rent\nsecond -> remind\nsecond: boundary on=rent signal=rang"
    - {migrate: p, map: {rent: rent, first: second}}
    - signal: rang
    - jobs: [remind]

- rule: A mapped message stays if an unmapped event had the id of its target.
  model: |
    start -> rent
    first: boundary on=rent message=called key==phone
    second: boundary on=rent message=mailed key==phone
    first -> remind
    second -> tow
  steps:
    - {create: p, variables: {phone: k}}
    - deploy: "start -> rent\nsecond -> remind\nsecond: boundary on=rent message=called key==phone"
    - {migrate: p, map: {rent: rent, first: second}}
    - publish: called
    - jobs: [remind]

- rule: A mapped condition stays if an unmapped event had the id of its target.
  model: |
    start -> rent
    first: boundary on=rent condition==miles>100
    second: boundary on=rent condition==fuel<1
    first -> remind
    second -> tow
  steps:
    - create: p
    - deploy: "start -> rent\nsecond -> remind\nsecond: boundary on=rent condition==miles>100"
    - {migrate: p, map: {rent: rent, first: second}}
    - {set: p, variables: {miles: 200}}
    - jobs: [remind]

- rule: Two mapped events can exchange their ids.
  model: |
    start -> rent
    first: boundary on=rent duration=PT1H nonInterrupting
    second: boundary on=rent duration=PT2H nonInterrupting
    call: boundary on=rent message=called key='="k"' nonInterrupting
    mail: boundary on=rent message=mailed key='="k"' nonInterrupting
    far: boundary on=rent condition==miles>100 nonInterrupting
    dry: boundary on=rent condition==fuel<1 nonInterrupting
    first -> remind
    second -> tow
    call -> talk
    mail -> read
    far -> service
    dry -> fill
  steps:
    - create: p
    - {migrate: p, map: {rent: rent, first: second, second: first, call: mail, mail: call, far: dry, dry: far}}
    - clock: 1h
    - publish: called
    - jobs: [rent, tow, read]
    - clock: 1h
    - publish: mailed
    - {set: p, variables: {miles: 200, fuel: 0}}
    - jobs: [rent, tow, read, remind, talk, service, fill]

- rule: An escalation's event sub-process has the target's code, and is migrated while it runs.
  model: "start -> rent\nraised: eventSubProcess\n  told: start escalation=dent"
  steps:
    - create: p
    - deploy: &raised |
        start -> rent -> tell -> clean
        tell: throw escalation=wreck
        raised: eventSubProcess
          heard: start escalation=wreck
          heard -> tow
    - {migrate: p, map: {rent: rent, told: heard}}
    - complete: rent
    - deploy: {next.bpmn: *raised}
    - {migrate: p, map: {raised: raised, tow: tow}}
    - complete: tow
    - active: []

- rule: An error event needs no mapping, and one that the target lacks catches nothing.
  model: "start -> rent\nflat -> end\nflat: boundary on=rent error=flat"
  steps:
    - create: p
    - create: p
    - deploy: "start -> rent\ndent -> repair\ndent: boundary on=rent error=dent"
    - {migrate: p#1, map: {rent: rent}}
    - {migrate: p#2, map: {rent: rent}}
    - {throw: rent, errorCode: dent}
    - {throw: rent, errorCode: flat}
    - jobs: [repair]
    - records: {INCIDENT CREATED: [{errorType: UNHANDLED_ERROR_EVENT}]}

- rule: Signals are kept and opened side by side, also for event sub-processes, and close under their old names.
  model: |
    start -> rent
    bell: boundary on=rent signal=rang
    bell -> end
    watched: eventSubProcess
      lamp: start signal=lit nonInterrupting
  steps:
    - create: p
    - deploy: |
        start -> rent
        horn: boundary on=rent signal=honked
        flag: boundary on=rent signal=waved
        horn -> end
        flag -> stop
        seen: eventSubProcess
          flash: start signal=flashed nonInterrupting
          flash -> look
    - {migrate: p, map: {rent: rent, bell: horn, lamp: flash}}
    - signal: honked
    - signal: lit
    - signal: waved
    - jobs: [look, stop]
    - records: {SIGNAL_SUBSCRIPTION DELETED horn: {signalName: rang, processDefinitionKey: $definition:p}}

- rule: A migration repairs an event whose expression fails at the start event of its scope.
  differs: Zeebe migrates no active start event. In Skep, a mistake in the model can be corrected.
  model: |
    start -> pack
    stop: eventSubProcess
      withdrawn: start message=withdrawn key==odrer
  steps:
    - {create: p, variables: {order: k}}
    - records: {INCIDENT CREATED start: {variableScopeKey: $element:p}}
    - deploy: |
        start -> pack
        stop: eventSubProcess
          withdrawn: start message=withdrawn key==order
    - {migrate: p, map: {pack: pack}}
    - resolve: start
    - jobs: [pack]
    - records: {PROCESS_MESSAGE_SUBSCRIPTION CREATED: [{correlationKey: k}]}
