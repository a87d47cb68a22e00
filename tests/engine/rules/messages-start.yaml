- rule: A message starts an instance at its own start event, with its variables.
  model: &desk |
    start -> idle
    mail: start message=mail
    call: start 'message=="ca" + "ll"' out:topic==words
    mail -> answer
    call -> answer
  steps:
    - {publish: mail, variables: {n: 1}}
    - active: [p, answer]
    - variables: {p: {n: 1}}
    - order: [p ACTIVATED, mail ACTIVATING, mail ACTIVATED, '>PROCESS_INSTANCE COMPLETE_ELEMENT mail', mail COMPLETED]
    - records:
        MESSAGE_START_EVENT_SUBSCRIPTION CORRELATED: {key: $message_start_event_subscription:mail,
          startEventId: mail, messageKey: $message:mail, correlationKey: k, processInstanceKey: $element:p,
          processDefinitionKey: $definition:p, variables: {n: 1}}
        mail ACTIVATED: {flowScopeKey: $element:p, version: 1}

- rule: The outputs of a message start event select the variables of the instance.
  model: *desk
  steps:
    - {publish: call, variables: {words: tax}}
    - variables: {p: {topic: tax}}

- rule: A process has one active instance for each correlation key, unless the key is empty.
  model: *desk
  steps:
    - publish: mail
    - publish: mail
    - publish: call
    - {correlate: mail, status: 404}
    - jobs: [answer]
    - {publish: mail, correlationKey: other}
    - {publish: mail, correlationKey: ''}
    - {publish: mail, correlationKey: ''}
    - count: {p ACTIVATED: 4}
    - complete: answer
    - count: {p ACTIVATED: 4}
    - publish: mail
    - cancel: p
    - publish: mail
    - count: {p ACTIVATED: 6}

- rule: When an instance ends, the oldest unexpired message for any start event starts the next one.
  model: *desk
  steps:
    - {publish: mail, timeToLive: 3600000, variables: {n: 1}}
    - {publish: mail, timeToLive: 5000}
    - {publish: call, timeToLive: 3600000, variables: {n: 2}}
    - {publish: mail, timeToLive: 3600000, variables: {n: 3}}
    - {publish: call, timeToLive: 3600000, variables: {n: 4}}
    - clock: 5s
    - complete: answer
    - cancel: p
    - variables: {p: {n: 3}}
    - complete: answer
    - complete: answer
    - active: []
    - records:
        MESSAGE_START_EVENT_SUBSCRIPTION CORRELATED: [{variables: {n: 1}}, {variables: {n: 2}}, {variables: {n: 3}},
          {variables: {n: 4}, messageKey: $message:call, processInstanceKey: $element:p, correlationKey: k}]

- rule: A new version replaces the start subscriptions, shares the correlation keys and gets the buffered messages.
  model: *desk
  steps:
    - deploy: *desk
    - count: {MESSAGE_START_EVENT_SUBSCRIPTION *: 2}
    - publish: mail
    - {publish: mail, timeToLive: 3600000}
    - deploy: |
        letter: start message=mail
        letter -> scan
    - records:
        MESSAGE_START_EVENT_SUBSCRIPTION DELETED: [{processDefinitionKey: $definition:p#1},
          {processDefinitionKey: $definition:p#1}]
    - order: [MESSAGE_START_EVENT_SUBSCRIPTION DELETED, MESSAGE_START_EVENT_SUBSCRIPTION CREATED letter]
    - publish: mail
    - {publish: call, correlationKey: other}
    - jobs: [answer]
    - complete: answer
    - jobs: [scan]

- rule: A message from before the deployment starts no instance.
  steps:
    - {publish: mail, timeToLive: 3600000}
    - deploy: *desk
    - active: []

- rule: A message either starts an instance of a process or reaches a waiting one, which has priority.
  model: |
    mail: start message=mail
    start -> more
    mail -> more -> end
    more: catch message=mail key='="k"'
  steps:
    - {publish: mail, timeToLive: 3600000}
    - active: [p, more]
    - {publish: mail, timeToLive: 3600000}
    - active: []
    - create: p
    - correlate: mail
    - create: p
    - publish: mail
    - active: []
    - count: {mail ACTIVATED: 1}

- rule: The correlation key of an event sub-process can read the start message and the outputs of the start event.
  model: |
    mail: start message=mail
    call: start message=call out:ticket==number
    start: start out:ticket==number
    mail -> answer
    call -> answer
    start -> answer
    onClose: eventSubProcess
      close: start message=close key==ticket
  steps:
    - {publish: mail, correlationKey: '', variables: {ticket: a}}
    - {publish: call, correlationKey: '', variables: {number: b}}
    - {create: p, variables: {number: c}}
    - records: {MESSAGE_SUBSCRIPTION CREATED: [{correlationKey: a}, {correlationKey: b}, {correlationKey: c}]}

- rule: A correlation request to a start event is recorded between the publication and the expiry of its message.
  model: *desk
  steps:
    - {correlate: mail, variables: {n: 1}}
    - variables: {p: {n: 1}}
    - order: [MESSAGE PUBLISHED, MESSAGE_CORRELATION CORRELATING, MESSAGE_START_EVENT_SUBSCRIPTION CORRELATED,
        MESSAGE_CORRELATION CORRELATED, MESSAGE EXPIRED]

- rule: Every partition subscribes for a message start event, and one starts the instance.
  settings: &partitions
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
  model: *desk
  steps:
    - count: {MESSAGE_START_EVENT_SUBSCRIPTION CREATED mail: 3}
    - publish: mail
    - jobs: [answer]

- rule: A start message gives its business id to the instance, by default without a check of uniqueness.
  model: *desk
  steps:
    - {publish: mail, correlationKey: '', businessId: t1}
    - {correlate: mail, correlationKey: '', businessId: t1}
    - records: {p ACTIVATING: [{businessId: t1}, {businessId: t1}]}

- rule: An instance that a message starts has the business id, also in the record of its creation.
  model: *desk
  steps:
    - {publish: mail, businessId: t1}
    - records: {p ACTIVATED: {businessId: t1, processInstanceKey: $element:p}}
    - records: {PROCESS_INSTANCE_CREATION CREATED: [{businessId: t1, processInstanceKey: $element:p}]}

- rule: With unique business ids, a start message whose id is taken is skipped, and does not delay later ones.
  settings: &unique
    CAMUNDA_PROCESSINSTANCECREATION_BUSINESSIDUNIQUENESSENABLED: true
  model: *desk
  steps:
    - {publish: mail, correlationKey: '', businessId: t1}
    - {publish: mail, correlationKey: '', businessId: t1}
    - publish: mail
    - {publish: mail, businessId: t1, timeToLive: 3600000}
    - {publish: mail, businessId: t2, timeToLive: 3600000}
    - complete: answer#2
    - records: {p ACTIVATING: [{businessId: t1}, {businessId: ''}, {businessId: t2}]}

- rule: Unique business ids do not restrict the messages of an event sub-process.
  settings: *unique
  model: |
    start -> answer
    onNote: eventSubProcess
      note: start message=note key='="k"' nonInterrupting
  steps:
    - {create: p, businessId: t1}
    - {publish: note, businessId: t2}
    - {publish: note, businessId: t1}
    - records: {PROCESS_MESSAGE_SUBSCRIPTION CORRELATED: [{businessId: t1}]}
    - count: {onNote COMPLETED: 1}

- rule: The record of a start correlation has the business id.
  model: *desk
  steps:
    - {publish: mail, businessId: t1}
    - records: {MESSAGE_START_EVENT_SUBSCRIPTION CORRELATED: {businessId: t1}}

- rule: A buffered start message proceeds when its business id is freed, whatever the holder's key and version.
  settings: *unique
  model: |
    start -> idle
  steps:
    - {create: p, businessId: t1}
    - deploy: *desk
    - {publish: mail, businessId: t1, timeToLive: 3600000}
    - jobs: [idle]
    - complete: idle
    - jobs: [answer]
    - {publish: mail, businessId: t1, correlationKey: other, timeToLive: 3600000}
    - count: {p ACTIVATED: 2}
    - cancel: p
    - {publish: mail, businessId: t1, correlationKey: other, timeToLive: 3600000}
    - count: {p ACTIVATED: 3}
    - complete: answer
    - count: {p ACTIVATED: 4}

- rule: A start message creates its instance on the partition of its unique business id, and still locks its
    correlation key.
  settings: &uniquePartitions
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
    CAMUNDA_PROCESSINSTANCECREATION_BUSINESSIDUNIQUENESSENABLED: true
  model: *desk
  steps:
    - {correlate: mail, correlationKey: a, businessId: b, as: first}
    - {answered: first, answer: {processInstanceKey: $element:p}}
    - records: {p ACTIVATED: {partitionId: 3, businessId: b}, MESSAGE_CORRELATION CORRELATED: {partitionId: 2}}
    - {correlate: mail, correlationKey: c, businessId: b, status: 404}
    - {publish: mail, correlationKey: a, timeToLive: 3600000}
    - count: {p ACTIVATED: 1}
    - complete: answer
    - records: {p ACTIVATED: [{businessId: b}, {businessId: ''}]}

- rule: A buffered start message proceeds when another partition frees its business id.
  settings: *uniquePartitions
  model: *desk
  steps:
    - {create: p, businessId: b}
    - {publish: mail, correlationKey: a, businessId: b, timeToLive: 3600000}
    - jobs: [idle]
    - complete: idle
    - clock: 5m
    - jobs: [answer]

- rule: A start message creates its instance on the partition of its business id, even if ids are not unique.
  settings: *partitions
  model: *desk
  steps:
    - {publish: mail, correlationKey: a, businessId: b}
    - {publish: mail, correlationKey: c, businessId: b}
    - records: {p ACTIVATED: [{partitionId: 3}, {partitionId: 3}]}

- rule: A start message that waited for its correlation key starts on the partition of its business id, or else on
    its own.
  settings: &unique5
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
    CAMUNDA_PROCESSINSTANCECREATION_BUSINESSIDUNIQUENESSENABLED: true
  model: &desk5 |
    start -> idle
    mail: start message=mail
    mail -> answer
  steps:
    - &mail {publish: mail, correlationKey: a, businessId: b, timeToLive: 3600000}
    - {create: p, businessId: b, status: 409}
    - {publish: mail, correlationKey: a, businessId: c}
    - *mail
    - {publish: mail, correlationKey: a, timeToLive: 3600000}
    - clock: 2m
    - count: {p ACTIVATED: 1}
    - complete: answer
    - clock: 2m
    - complete: answer
    - clock: 2m
    - records: {p ACTIVATED: [{partitionId: 3}, {partitionId: 3}, {partitionId: 2, businessId: ''}]}

- rule: A start message that waited for its correlation key still needs its business id to be free.
  settings: *unique5
  model: *desk5
  steps:
    - {publish: mail, correlationKey: a, businessId: c}
    - *mail
    - {create: p, businessId: b}
    - complete: answer
    - clock: 2m
    - jobs: [idle]

- rule: A start message without a time to live is lost if another partition holds its business id.
  settings: *unique5
  model: *desk5
  steps:
    - {create: p, businessId: b}
    - {publish: mail, correlationKey: a, businessId: b}
    - clock: 2m
    - complete: idle
    - clock: 2m
    - jobs: []

- rule: A message that has started an instance on another partition keeps its time to live.
  differs: In Zeebe it expires at once. In Skep other processes can still get it.
  settings: *unique5
  model: *desk5
  steps:
    - *mail
    - count: {MESSAGE EXPIRED: 0}
    - clock: 2h
    - until: MESSAGE EXPIRED
    - records: {MESSAGE EXPIRED: [{name: mail, partitionId: 2}]}

- rule: A correlation request whose business id is taken on another partition expires, and starts nothing later.
  settings:
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
    CAMUNDA_PROCESSINSTANCECREATION_BUSINESSIDUNIQUENESSENABLED: true
  model: &auction |
    lot: start message=lot
    lot -> sell
  steps:
    - {correlate: lot, correlationKey: a, businessId: b}
    - {correlate: lot, correlationKey: c, businessId: b, status: 404}
    - records: {MESSAGE_CORRELATION NOT_CORRELATED: [{partitionId: 1, key: $message:lot}]}
    - records: {MESSAGE EXPIRED: {key: $message:lot}}
    - complete: sell
    - clock: 5m
    - count: {p ACTIVATED: 1}

- rule: A correlation request finds no receiver in the start event of a draining version.
  model: *auction
  steps:
    - correlate: lot
    - post: resources/$definition:p/deletion
    - {correlate: lot, correlationKey: '', status: 404}
