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

- rule: A mapped conditional event keeps its condition.
  model: &far "start -> rent\nfar -> end\nfar: boundary on=rent condition==miles>100"
  steps:
    - create: p
    - deploy: &farther "start -> rent\nfarther -> tow\nfarther: boundary on=rent condition==miles>500"
    - {migrate: p, map: {rent: rent, far: farther}}
    - {set: p, variables: {miles: 200}}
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

- rule: A compensation is dropped if only its task is mapped.
  model: *booked
  steps:
    - create: p
    - complete: book
    - deploy: *reserved
    - {migrate: p, map: {rent: rent, book: reserve}}
    - count: {COMPENSATION_SUBSCRIPTION DELETED: 1}
    - complete: rent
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
