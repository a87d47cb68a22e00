- rule: Only an active instance is suspended, and only a suspended one is resumed.
  model: &brew start -> mash -> boil
  steps:
    - create: p
    - {post: process-instances/$element:mash/suspension, status: 404}
    - {post: process-instances/$element:p/resumption, status: 409}
    - &suspend {post: process-instances/$element:p/suspension}
    - {post: process-instances/$element:p/suspension, status: 409}
    - &resume {post: process-instances/$element:p/resumption}
    - order: [PROCESS_INSTANCE SUSPENDED p, PROCESS_INSTANCE RESUMING p, PROCESS_INSTANCE RESUMED p]

- rule: A suspended instance is neither migrated nor modified.
  model: *brew
  steps:
    - create: p
    - *suspend
    - {migrate: p, map: {mash: boil}, status: 409}
    - {modify: p, activateInstructions: [{elementId: boil}], status: 409}

- rule: A terminating instance cannot be suspended.
  model: &tasted "start -> taste\ntaste: user taskListener:canceling=notify"
  steps:
    - create: p
    - cancel: p
    - {post: process-instances/$element:p/resumption, status: 404}
    - {post: process-instances/$element:p/suspension, status: 409}

- rule: Timers, messages and the ends of called instances take effect at the resumption.
  model: &waits
    parent.bpmn: |
      start -> and -> rest -> and2 -> bottle
      and -> hops -> and2
      and -> buy -> and2
      and -> mash -> and2
      rest: catch duration=PT1H
      hops: catch message=hops key='="k"'
      buy: callActivity calls=child
    child.bpmn: "child: process\n  start -> pay"
  steps:
    - create: p
    - *suspend
    - count: {MESSAGE_SUBSCRIPTION DELETED: 1}
    - clock: 1h
    - {publish: hops, timeToLive: 60000, variables: {grams: 5}}
    - {complete: pay, variables: {paid: true}}
    - active: [p, rest, hops, buy, mash]
    - *resume
    - complete: mash
    - active: [p, bottle]
    - variables: {p: {grams: 5, paid: true}}

- rule: A cancellation ends a suspended instance with its due timer and its suspended child.
  model: *waits
  steps:
    - create: p
    - *suspend
    - post: process-instances/$element:child/suspension
    - clock: 1h
    - cancel: p
    - active: []
    - jobs: []
    - count: {rest COMPLETED: 0}

- rule: An instance that a due timer ends is recorded as resumed once, before its end.
  model: "start -> and -> mash\nand -> rest -> stop\nrest: catch duration=PT1H\nstop: end terminate"
  steps:
    - create: p
    - &suspend6 {post: process-instances/$element:p/suspension}
    - clock: 1h
    - {post: process-instances/$element:mash/resumption, status: 404}
    - &resume6 {post: process-instances/$element:p/resumption}
    - order: [PROCESS_INSTANCE RESUMED, p COMPLETED]
    - count: {PROCESS_INSTANCE RESUMED: 1}

- rule: The end listener of an instance that ends at its resumption can be completed.
  model: |
    p: process listener:end=log
      start -> mash
      late: boundary on=mash duration=PT1H
      late -> end
  steps:
    - create: p
    - *suspend6
    - clock: 1h
    - *resume6
    - {activate: mash, answer: {jobs: []}}
    - {activate: log, answer: {jobs: [{elementId: p}]}}
    - complete: log
    - active: []

- rule: What a suspension has held back happens in its order of arrival, before the instance counts as resumed.
  model:
    p.bpmn: "start -> buy -> mash\nbuy: callActivity calls=shop each==[1,2,3] collect==kilos into=sacks"
    shop.bpmn: "shop: process\n  start -> pay"
  steps:
    - create: p
    - *suspend6
    - {complete: pay#3, variables: {kilos: 30}}
    - {complete: pay#1, variables: {kilos: 10}}
    - {complete: pay#2, variables: {kilos: 20}}
    - count: {BUFFERED_COMMAND BUFFERED: 3}
    - *resume6
    - order: [PROCESS_INSTANCE RESUMING, &next BUFFERED_COMMAND DRAINED, *next, *next, PROCESS_INSTANCE RESUMED]
    - records:
        buy COMPLETED: [{key: $element:buy#4}, {key: $element:buy#2}, {key: $element:buy#3}, {key: $element:buy#1}]
    - {activate: mash, answer: {jobs: [{variables: {sacks: [10, 20, 30]}}]}}

- rule: A suspension reaches the jobs and subscriptions of all scopes, and a resumption restores each once.
  model: &cellar8 |
    start -> cellar
    cellar: subProcess
      start2 -> and -> stir
      and -> wait
      and -> choice -> sweet
      choice -> sour
      stir: job each==[1,2]
      wait: receiveTask message=ripe key==string(vat) each==[1,2] item=vat
      choice: eventBasedGateway
      sweet: catch message=sweet key='="k"'
      sour: catch message=sour key='="k"'
    visits: eventSubProcess
      knocked: start message=knock key='="k"' nonInterrupting
  steps:
    - create: p
    - &suspend8 {post: process-instances/$element:p/suspension}
    - count: {MESSAGE_SUBSCRIPTION DELETED: 5, PROCESS_MESSAGE_SUBSCRIPTION DELETING: 5, JOB SUSPENDED: 2}
    - &resume8 {post: process-instances/$element:p/resumption}
    - records: {JOB RESUMED: [{key: $job:stir#1}, {key: $job:stir#2}]}
    - order: [JOB RESUMED, JOB RESUMED, PROCESS_INSTANCE RESUMED]
    - publish: knock
    - publish: sour
    - {publish: ripe, correlationKey: "2"}
    - count: {MESSAGE_SUBSCRIPTION CREATED: 10, visits COMPLETED: 1, sour COMPLETED: 1, wait COMPLETED: 1}

- rule: An instance is recorded as suspended after its jobs and subscriptions.
  model: *cellar8
  steps:
    - create: p
    - *suspend8
    - order: [PROCESS_MESSAGE_SUBSCRIPTION DELETING, PROCESS_INSTANCE SUSPENDED]
    - order: [JOB SUSPENDED, PROCESS_INSTANCE SUSPENDED]

- rule: The jobs, messages and user tasks of a called instance are not suspended with its caller.
  model:
    p.bpmn: "start -> buy -> mash\nbuy: callActivity calls=shop"
    shop.bpmn: |
      shop: process
        start -> and -> pay
        and -> sign
        and -> wait
        sign: user
        wait: receiveTask message=sent key='="k"'
  steps:
    - create: p
    - *suspend8
    - {activate: pay, answer: {jobs: [{elementId: pay}]}}
    - complete: pay
    - publish: sent
    - post: user-tasks/$task:sign/completion
    - active: [p, buy]
    - records:
        BUFFERED_COMMAND BUFFERED: {processInstanceKey: $element:p, commandKey: $element:buy, intent: COMPLETE_ELEMENT}

- rule: A timer that became due during a suspension cancels its user task before the instance counts as resumed.
  model: &late8 "start -> taste\ntaste: user\nlate: boundary on=taste duration=PT1H\nlate -> pour"
  steps:
    - create: p
    - *suspend8
    - clock: 1h
    - *resume8
    - order: [PROCESS_INSTANCE RESUMING, USER_TASK CANCELED, PROCESS_INSTANCE RESUMED]
    - {activate: pour, answer: {jobs: [{elementId: pour}]}}

- rule: The trigger of a timer that becomes due during a suspension is recorded as buffered.
  model: *late8
  steps:
    - create: p
    - *suspend8
    - clock: 1h
    - count: {TIMER SUSPENDED: 1, BUFFERED_COMMAND BUFFERED: 1}

- rule: An instance that waits for its end listener is suspended, and a batch resumes it once.
  model: "p: process listener:end=log\n  start -> end"
  steps:
    - create: p
    - activate: log
    - *suspend8
    - {post: process-instances/resumption, filter: {processDefinitionId: p}}
    - until: PROCESS_INSTANCE RESUMING
    - complete: log
    - order: [PROCESS_INSTANCE RESUMED, p COMPLETED]
    - count: {PROCESS_INSTANCE RESUMED: 1}

- rule: A timer that becomes due during a suspension is recorded as suspended, and as resumed before it triggers.
  model: &loomSoak "start -> soak -> end\nsoak: catch duration=PT1H"
  steps:
    - create: p
    - &loomSuspend {post: process-instances/$element:p/suspension}
    - clock: 1h
    - &loomResume {post: process-instances/$element:p/resumption}
    - order: [TIMER SUSPENDED, PROCESS_INSTANCE RESUMING, TIMER RESUMED, TIMER TRIGGERED, PROCESS_INSTANCE RESUMED]

- rule: A timer that is not due during a suspension is neither suspended nor resumed, and keeps its due date.
  model: *loomSoak
  steps:
    - create: p
    - *loomSuspend
    - clock: 30m
    - *loomResume
    - clock: 30m
    - count: {TIMER SUSPENDED: 0, TIMER RESUMED: 0, p COMPLETED: 1}

- rule: A timer whose trigger is buffered is cancelled with its instance.
  model: *loomSoak
  steps:
    - create: p
    - *loomSuspend
    - clock: 1h
    - cancel: p
    - order: [BUFFERED_COMMAND BUFFERED, TIMER CANCELED, p TERMINATED]

- rule: A cycle that misses several times during a suspension is buffered once, and triggers once at the resumption.
  model: "start -> weave\noil: boundary on=weave cycle=R/PT1H nonInterrupting"
  steps:
    - create: p
    - *loomSuspend
    - clock: 90m
    - clock: 3h
    - count: {TIMER TRIGGERED: 0}
    - *loomResume
    - clock: 1s
    - complete: weave
    - records: {BUFFERED_COMMAND BUFFERED: [{intent: TRIGGER}]}
    - count: {TIMER TRIGGERED: 1, p COMPLETED: 1}

- rule: Of competing timers that become due during a suspension, only the earlier one takes effect.
  model: |
    start -> and -> weave
    and -> choice -> dusk -> close
    choice -> noon -> eat
    choice: eventBasedGateway
    dusk: catch duration=PT2H
    noon: catch duration=PT1H
    torn: boundary on=weave duration=PT2H
    slack: boundary on=weave duration=PT1H
    torn -> mend
    slack -> tighten
  steps:
    - create: p
    - *loomSuspend
    - clock: 3h
    - *loomResume
    - active: [p, eat, tighten]

- rule: The error of a called instance takes effect in its suspended caller at the resumption.
  model:
    p.bpmn: |
      start -> fetch
      fetch: callActivity calls=yarn
      torn: boundary on=fetch error=TORN out:metres==metres
      torn -> mend
    yarn.bpmn: "yarn: process\n  start -> spin"
  steps:
    - create: p
    - *loomSuspend
    - {throw: spin, errorCode: TORN, variables: {metres: 4}}
    - count: {mend ACTIVATED: 0}
    - *loomResume
    - active: [p, mend]
    - {activate: mend, answer: {jobs: [{variables: {metres: 4}}]}}

- rule: A resumption does not repeat a buffered message that was correlated, and delivers each later one.
  model: "start -> weave\nasked: boundary on=weave message=ask key==bale nonInterrupting"
  steps:
    - {create: p, variables: {bale: k}}
    - {publish: ask, timeToLive: 60000}
    - *loomSuspend
    - {publish: ask, timeToLive: 60000}
    - {publish: ask, timeToLive: 60000}
    - *loomResume
    - count: {asked COMPLETED: 3}
