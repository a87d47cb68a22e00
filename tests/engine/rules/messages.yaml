- rule: A message is recorded as published, and expires at once without a time to live.
  steps:
    - {publish: docked, messageId: m1, variables: {pier: 4}}
    - records:
        MESSAGE PUBLISHED: {name: docked, correlationKey: k, messageId: m1, timeToLive: 0, variables: {pier: 4},
          tenantId: <default>}
        MESSAGE EXPIRED: {key: $message:docked, name: docked, correlationKey: k}

- rule: A negative time to live is accepted, and the message expires at once.
  steps:
    - {publish: docked, timeToLive: -1}
    - records: {MESSAGE PUBLISHED: {timeToLive: -1}}
    - count: {MESSAGE EXPIRED: 1}

- rule: A message id is unique for a name and a correlation key until the message expires.
  steps:
    - {publish: docked, messageId: m1, timeToLive: 3600000}
    - {publish: docked, messageId: m1, status: 409}
    - records: {'!MESSAGE PUBLISH': {rejectionType: ALREADY_EXISTS}}
    - {publish: docked, messageId: m2}
    - {publish: sailed, messageId: m1}
    - {publish: docked, messageId: m1, correlationKey: other}
    - {publish: docked, messageId: '', timeToLive: 3600000}
    - {publish: docked, messageId: '', timeToLive: 3600000}
    - clock: 2h
    - count: {MESSAGE EXPIRED: 6}
    - {publish: docked, messageId: m1}

- rule: Buffered messages expire in order, by a batch command without a source.
  steps:
    - {publish: docked, timeToLive: 3600000}
    - {publish: sailed, timeToLive: 3600000}
    - clock: 2h
    - records:
        MESSAGE EXPIRED: [{key: $message:docked}, {key: $message:sailed}]
        '>MESSAGE_BATCH EXPIRE': {sourceRecordPosition: -1}

- rule: A message reaches the instance with its correlation key, which may be a number, and sets its variables there.
  model: &harbour |
    start -> wait -> unload
    wait: catch 'message=="dock" + "ed"' key==ship
  steps:
    - {create: p, variables: {ship: k}}
    - {create: p, variables: {ship: 77}}
    - {publish: docked, correlationKey: '77', variables: {pier: 4}}
    - variables: {p#1: {ship: k}, p#2: {ship: 77, pier: 4}, wait: {}}
    - order: [wait ACTIVATED, '>PROCESS_INSTANCE COMPLETE_ELEMENT wait', wait COMPLETING, wait COMPLETED]

- rule: Both sides of a subscription record its creation and correlation under their own key.
  model: *harbour
  steps:
    - {create: p, variables: {ship: k}}
    - {publish: docked, variables: {pier: 4}}
    - order: [PROCESS_MESSAGE_SUBSCRIPTION CREATING, '>MESSAGE_SUBSCRIPTION CREATE', MESSAGE_SUBSCRIPTION CREATED,
        '>PROCESS_MESSAGE_SUBSCRIPTION CREATE', PROCESS_MESSAGE_SUBSCRIPTION CREATED,
        MESSAGE_SUBSCRIPTION CORRELATING, '>PROCESS_MESSAGE_SUBSCRIPTION CORRELATE',
        PROCESS_MESSAGE_SUBSCRIPTION CORRELATED, '>MESSAGE_SUBSCRIPTION CORRELATE', MESSAGE_SUBSCRIPTION CORRELATED]
    - records:
        MESSAGE_SUBSCRIPTION CORRELATING: {messageKey: $message:docked, bpmnProcessId: p, correlationKey: k,
          elementInstanceKey: $element:wait, processInstanceKey: $element:p}
        MESSAGE_SUBSCRIPTION CORRELATED: {key: $message_subscription:docked, correlationKey: k}
        PROCESS_MESSAGE_SUBSCRIPTION CORRELATED: {key: $process_message_subscription:docked,
          messageKey: $message:docked, variables: {pier: 4}, elementInstanceKey: $element:wait}
        '>MESSAGE_SUBSCRIPTION *': [{key: -1}, {key: -1}]

- rule: A cancellation deletes both sides of a subscription.
  model: *harbour
  steps:
    - {create: p, variables: {ship: k}}
    - cancel: p
    - order: [PROCESS_MESSAGE_SUBSCRIPTION DELETING, MESSAGE_SUBSCRIPTION DELETED,
        PROCESS_MESSAGE_SUBSCRIPTION DELETED]
    - records:
        MESSAGE_SUBSCRIPTION DELETED: {key: $message_subscription:docked, correlationKey: k,
          elementInstanceKey: $element:wait}
        PROCESS_MESSAGE_SUBSCRIPTION DELETED: {key: $process_message_subscription:docked}

- rule: A new subscription gets the oldest message whose time to live has not run out.
  model: *harbour
  steps:
    - {publish: docked, variables: {pier: 1}}
    - {publish: docked, timeToLive: 5000, variables: {pier: 2}}
    - {publish: docked, timeToLive: 3600000, variables: {pier: 3}}
    - {publish: docked, timeToLive: 3600000, variables: {pier: 4}}
    - clock: 5s
    - {create: p, variables: {ship: k}}
    - variables: {p: {ship: k, pier: 3}}

- rule: A message reaches each process once, in the oldest waiting instance of any version.
  model: *harbour
  steps:
    - {create: p, variables: {ship: k}}
    - deploy: |
        p: process
          start -> wait -> inspect
          wait: catch message=docked key='="k"'
        customs: process
          start2 -> watch -> tax
          watch: receiveTask message=docked key='="k"'
    - create: p
    - create: customs
    - {publish: docked, timeToLive: 3600000}
    - jobs: [unload, tax]
    - create: customs
    - jobs: [unload, tax]
    - publish: docked
    - jobs: [unload, inspect, tax, tax]

- rule: Consecutive and parallel events of one instance each need their own message.
  model: |
    start -> first -> second
    first -> third
    first: catch message=crate key='="k"' out:a==n
    second: receiveTask message=crate key='="k"'
    third: catch message=crate key='="k"'
  steps:
    - {publish: crate, timeToLive: 3600000, variables: {n: 1}}
    - create: p
    - active: [p, second, third]
    - {publish: crate, timeToLive: 3600000, variables: {n: 2}}
    - count: {PROCESS_MESSAGE_SUBSCRIPTION CORRELATED: 2}
    - {publish: crate, variables: {n: 3}}
    - variables: {p: {a: 1, n: 3}}
    - active: []

- rule: The first message decides between a receive task and its boundary events.
  model: |
    start -> wait -> unload
    wait: receiveTask message=docked key='="k"'
    sunk: boundary on=wait message=sunk key='="k"'
    sold: boundary on=wait message=sold key='="k"'
    sunk -> claim
    sold -> forget
  steps:
    - create: p
    - records: {MESSAGE_SUBSCRIPTION CREATED sunk: {elementInstanceKey: $element:wait}}
    - publish: docked
    - {publish: sunk, timeToLive: 3600000}
    - jobs: [unload]
    - create: p
    - jobs: [unload, claim]
    - order: ['>PROCESS_INSTANCE TERMINATE_ELEMENT wait', wait TERMINATED, sunk ACTIVATED, sunk COMPLETED]
    - create: p
    - {correlate: sold, variables: {price: 9}}
    - variables: {p: {price: 9}}
    - jobs: [unload, claim, forget]

- rule: A non-interrupting boundary event gets each buffered and each new message once, in order.
  model: |
    start -> sail
    seen: boundary on=sail message=position key='="k"' nonInterrupting
    seen -> end
  steps:
    - {publish: position, timeToLive: 3600000, variables: {mile: 1}}
    - {publish: position, timeToLive: 3600000, variables: {mile: 2}}
    - create: p
    - {publish: position, timeToLive: 3600000, variables: {mile: 3}}
    - clock: 10m
    - records: {VARIABLE UPDATED: [{value: '2', scopeKey: $element:p}, {value: '3'}]}
    - count: {seen COMPLETED: 3, '!PROCESS_MESSAGE_SUBSCRIPTION *': 0}
    - active: [p, sail]

- rule: A buffered message that loses at an event-based gateway still reaches a later event of the instance.
  model: |
    start -> wait -> crew -> cargo2 -> sail
    wait -> cargo -> crew2 -> sail
    wait: eventBasedGateway
    crew: catch message=crew key='="k"'
    crew2: catch message=crew key='="k"'
    cargo: catch message=cargo key='="k"'
    cargo2: catch message=cargo key='="k"'
  steps:
    - {publish: crew, timeToLive: 3600000}
    - {publish: cargo, timeToLive: 3600000}
    - create: p
    - active: [p, sail]

- rule: A subscription is on the partition of its correlation key, and correlates from there.
  settings:
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
  model: *harbour
  steps:
    - {publish: docked, correlationKey: a, timeToLive: 3600000}
    - {create: p, variables: {ship: a}}
    - {create: p, variables: {ship: b}}
    - {create: p, variables: {ship: c}}
    - {correlate: docked, correlationKey: c, answer: {processInstanceKey: $element:p}}
    - {publish: docked, correlationKey: b}
    - records: {MESSAGE_SUBSCRIPTION CREATED: [{partitionId: 2}, {partitionId: 3}, {partitionId: 1}]}
    - jobs: [unload, unload, unload]

- rule: A correlation request is never buffered, and answers with the instance that took the message.
  model: *harbour
  steps:
    - {correlate: docked, status: 404}
    - {create: p, variables: {ship: k}}
    - active: [p, wait]
    - {correlate: docked, variables: {pier: 4}, answer: {processInstanceKey: $element:p}}
    - variables: {p: {ship: k, pier: 4}}
    - order: ['>MESSAGE_CORRELATION CORRELATE', MESSAGE PUBLISHED, MESSAGE_SUBSCRIPTION CORRELATING,
        '>PROCESS_MESSAGE_SUBSCRIPTION CORRELATE', PROCESS_MESSAGE_SUBSCRIPTION CORRELATED,
        MESSAGE_CORRELATION CORRELATED]

- rule: A correlation request without a receiver is recorded as a rejection.
  steps:
    - {correlate: docked, status: 404}
    - records: {'!MESSAGE_CORRELATION CORRELATE': {name: docked, correlationKey: k, rejectionType: NOT_FOUND}}

- rule: A correlation request that also starts instances answers with that of the process deployed first.
  model: *harbour
  steps:
    - deploy: |
        toll: process
          arrival: start message=docked
    - deploy: |
        log: process
          arrival: start message=docked
    - {create: p, variables: {ship: k}}
    - {correlate: docked, as: request}
    - {answered: request, answer: {processInstanceKey: $element:toll}}
    - jobs: [unload]
    - count: {log COMPLETED: 1}

- rule: A message with a business id reaches only an instance with that id, and one without reaches any.
  model: *harbour
  steps:
    - {create: p, variables: {ship: k}}
    - {create: p, businessId: v1, variables: {ship: k}}
    - {publish: docked, businessId: v2, timeToLive: 3600000}
    - {correlate: docked, businessId: v2, status: 404}
    - {create: p, businessId: v3, variables: {ship: k}}
    - jobs: []
    - {correlate: docked, businessId: v3}
    - {create: p, businessId: v2, variables: {ship: k}}
    - publish: docked
    - publish: docked
    - records:
        PROCESS_MESSAGE_SUBSCRIPTION CORRELATED: [{businessId: v3}, {businessId: v2}, {businessId: ''},
          {businessId: v1}]
        MESSAGE_SUBSCRIPTION CREATED: {businessId: v2}

- rule: A suspended instance leaves messages to others, and gets a buffered one when it is resumed.
  model: *harbour
  steps:
    - {create: p, variables: {ship: k}}
    - post: process-instances/$element:p/suspension
    - {correlate: docked, status: 404}
    - {create: p, variables: {ship: k}}
    - {correlate: docked, answer: {processInstanceKey: $element:p#2}}
    - {publish: docked, timeToLive: 3600000}
    - jobs: [unload]
    - post: process-instances/$element:p#1/resumption
    - jobs: [unload, unload]

- rule: The command that correlates a message to an instance has a key.
  differs: Zeebe's has the key -1. With the key, a late command cannot reach a newer subscription.
  model: *harbour
  steps:
    - {create: p, variables: {ship: k}}
    - publish: docked
    - records: {'>PROCESS_MESSAGE_SUBSCRIPTION CORRELATE': {key: {not: -1}}}

- rule: The message of a correlation request expires after the instance has taken it and the request has ended.
  differs: In Zeebe the message expires first. Skep keeps it for the next instance, in case the first refuses it.
  model: *harbour
  steps:
    - {create: p, variables: {ship: k}}
    - correlate: docked
    - order: [PROCESS_MESSAGE_SUBSCRIPTION CORRELATED, MESSAGE_CORRELATION CORRELATED, MESSAGE EXPIRED,
        MESSAGE_SUBSCRIPTION CORRELATED]

- rule: A suspension deletes the subscription at the message's partition, and a resumption creates it again.
  model: *harbour
  steps:
    - {create: p, variables: {ship: k}}
    - post: process-instances/$element:p/suspension
    - post: process-instances/$element:p/resumption
    - order: [MESSAGE_SUBSCRIPTION CREATED, MESSAGE_SUBSCRIPTION DELETED, MESSAGE_SUBSCRIPTION CREATED]
    - correlate: docked
    - jobs: [unload]

- rule: A subscription keeps the correlation key with which it was opened.
  model: *harbour
  steps:
    - {create: p, variables: {ship: k}}
    - {set: p, variables: {ship: other}}
    - {correlate: docked, correlationKey: other, status: 404}
    - correlate: docked
    - jobs: [unload]

- rule: A subscription at the message's partition names its element and the root instance.
  model: *harbour
  steps:
    - {create: p, variables: {ship: k}}
    - records: {MESSAGE_SUBSCRIPTION CREATED: {elementId: {not: ''}, rootProcessInstanceKey: $element:p}}

- rule: A business id selects the instance also if the message is on another partition.
  settings: &partitions
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
  model: &far |
    start -> wait
    wait: catch message=paid key='="a"'
  steps:
    - {create: p, businessId: b}
    - records: {p ACTIVATED: {partitionId: 3}, MESSAGE_SUBSCRIPTION CREATED: {partitionId: 2, businessId: b}}
    - {publish: paid, correlationKey: a, businessId: c}
    - count: {MESSAGE_SUBSCRIPTION CORRELATING: 0}
    - {correlate: paid, correlationKey: a, businessId: b, variables: {sum: 4}}
    - variables: {p: {sum: 4}}

- rule: A suspension closes a subscription on another partition, and a resumption gets the message buffered there.
  settings: *partitions
  model: *far
  steps:
    - {create: p, businessId: b}
    - post: process-instances/$element:p/suspension
    - {correlate: paid, correlationKey: a, status: 404}
    - {publish: paid, correlationKey: a, timeToLive: 60000}
    - active: [p, wait]
    - post: process-instances/$element:p/resumption
    - active: []
    - records:
        p ACTIVATED: {partitionId: 3}
        MESSAGE_SUBSCRIPTION CREATED: [{partitionId: 2}, {partitionId: 2}]
        MESSAGE_SUBSCRIPTION DELETED: [{partitionId: 2}]

- rule: Each buffered message of another partition starts a non-interrupting event sub-process once.
  settings: *partitions
  model: |
    start -> serve
    onTip: eventSubProcess
      tip: start message=tip key='="a"' nonInterrupting
  steps:
    - &tip {publish: tip, correlationKey: a, timeToLive: 3600000}
    - *tip
    - {create: p, businessId: b}
    - *tip
    - clock: 5m
    - count: {tip COMPLETED: 3}

- rule: Of buffered messages for two interrupting boundary events, that of the first in the document wins.
  differs: In Zeebe the last wins (source only). Skep keeps to document order, as Camunda's manual says.
  model: |
    start -> serve
    paid: boundary on=serve message=paid key='="k"'
    left: boundary on=serve message=left key='="k"'
    paid -> thank
    left -> chase
  steps:
    - {publish: paid, timeToLive: 60000}
    - {publish: left, timeToLive: 60000}
    - create: p
    - jobs: [thank]

- rule: A number as a correlation key keeps its fraction.
  differs: Zeebe cuts 12.7 to 12 (source only), so different numbers share a key.
  model: *harbour
  steps:
    - {create: p, variables: {ship: 12.7}}
    - {correlate: docked, correlationKey: '12', status: 404}
    - {correlate: docked, correlationKey: '12.7'}

- rule: A resumed instance gets the unexpired messages of its suspension in order, and no earlier one again.
  model: |
    start -> auction
    bid: boundary on=auction message=bid key='="k"' nonInterrupting
  steps:
    - create: p
    - {publish: bid, timeToLive: 3600000, variables: {sum: 1}}
    - post: process-instances/$element:p/suspension
    - {publish: bid, timeToLive: 3600000, variables: {sum: 2}}
    - {publish: bid, timeToLive: 1000, variables: {sum: 3}}
    - {publish: bid, timeToLive: 3600000, variables: {sum: 4}}
    - clock: 2s
    - post: process-instances/$element:p/resumption
    - records:
        PROCESS_MESSAGE_SUBSCRIPTION CORRELATED: [{variables: {sum: 1}}, {variables: {sum: 2}}, {variables: {sum: 4}}]
    - count: {bid COMPLETED: 3}

- rule: A resumed instance does not get a buffered message that another instance of its process has taken.
  model: |
    start -> bid
    bid: catch message=bid key='="k"'
  steps:
    - create: p
    - create: p
    - post: process-instances/$element:p#1/suspension
    - {publish: bid, timeToLive: 3600000}
    - post: process-instances/$element:p#1/resumption
    - records: {p COMPLETED: [{processInstanceKey: $element:p#2}]}
