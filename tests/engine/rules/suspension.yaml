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
