- rule: An exclusive gateway takes the flow with a true condition, or else the default flow, whose condition is
    ignored.
  model: |
    start -> xor
    xor: xor default=xor-freight
    xor -[= unknown]-> freight
    xor -[= kg < 2]-> letter -> xor2 -> bill
    xor -[= kg >= 2 and kg < 30]-> parcel -> xor2
  steps:
    - {create: p, variables: {kg: 1}}
    - jobs: [letter]
    - {create: p, variables: {kg: 9}}
    - {create: p, variables: {kg: 80}}
    - jobs: [letter, parcel, freight]
    - order: [start-xor TAKEN, '>PROCESS_INSTANCE ACTIVATE_ELEMENT xor', xor ACTIVATED, xor COMPLETING,
        xor COMPLETED, xor-letter TAKEN, letter ACTIVATING]
    - complete: letter
    - complete: parcel
    - jobs: [bill, bill, freight]

- rule: Of several true conditions, an exclusive gateway takes the flow that is first in the document.
  differs: Zeebe takes the last (source only), contrary to BPMN and Camunda's manual. Skep keeps to document order.
  model: |
    start -> xor
    xor -[= kg > 30]-> freight
    xor -[= kg > 2]-> parcel
  steps:
    - {create: p, variables: {kg: 80}}
    - jobs: [freight]

- rule: A fork takes its flows in document order, so the last branch writes a shared variable last.
  differs: Zeebe reverses the order. Skep keeps to document order, as Camunda's manual says.
  model: |
    start -> and -> road
    and -> rail
    road: scriptTask script.expression==1 script.resultVariable=route
    rail: scriptTask script.expression==2 script.resultVariable=route
  steps:
    - create: p
    - variables: {p: {route: 2}}
    - order: [and-road TAKEN, and-rail TAKEN]

- rule: A gateway with one unconditional flow passes through, and one without flows ends its path.
  model: |
    start -> and -> or -> xor -> and2 -> xor2
    and2 -> or2
    and2 -> and3
  steps:
    - create: p
    - count: {xor2 COMPLETED: 1, or2 COMPLETED: 1, and3 COMPLETED: 1, p COMPLETED: 1}
    - order: [and ACTIVATED, and COMPLETING, and COMPLETED, and-or TAKEN, or ACTIVATED, or COMPLETING, or COMPLETED,
        or-xor TAKEN]

- rule: An exclusive gateway has an incident while a condition is not boolean or none is true.
  model: |
    start -> xor -[= kg < 2]-> letter
    xor -[= kg > 30]-> freight
  steps:
    - {create: p, variables: {kg: heavy}}
    - incidents: [xor EXTRACT_VALUE_ERROR]
    - {set: xor, variables: {kg: 9}}
    - resolve: xor
    - incidents: [xor CONDITION_ERROR]
    - records:
        INCIDENT CREATED: {elementInstanceKey: $element:xor, variableScopeKey: $element:xor,
          processInstanceKey: $element:p}
    - count: {xor ACTIVATED: 0}
    - {set: xor, variables: {kg: 31}}
    - resolve: xor
    - jobs: [freight]
    - count: {xor ACTIVATING: 1}

- rule: A default flow does not prevent the incident of a null condition, which a cancellation resolves.
  model: |
    start -> xor -[default]-> letter
    xor -[= bulky]-> freight
  steps:
    - create: p
    - incidents: [xor EXTRACT_VALUE_ERROR]
    - cancel: p
    - order: [p TERMINATING, xor TERMINATING, INCIDENT RESOLVED, xor TERMINATED, p TERMINATED]

- rule: Several flows from any element run in parallel, and the scope ends with the last token.
  model: |
    start -> wash -> xor -> end
    start -> dry -> xor
  steps:
    - create: p
    - jobs: [wash, dry]
    - complete: wash
    - active: [p, dry]
    - complete: dry
    - order: [end COMPLETED, end COMPLETED, p COMPLETED]

- rule: A parallel gateway needs a token on each incoming flow, keeps surplus tokens, and can fork again.
  model: |
    start -> and -[#left]-> xor -> and2 -> pack
    and -[#right]-> xor
    and -> weigh -> and2 -> label
  steps:
    - create: p
    - count: {xor-and2 TAKEN: 2, and2 ACTIVATING: 0}
    - complete: weigh
    - jobs: [pack, label]
    - complete: pack
    - complete: label
    - active: [p]

- rule: Each token that does not activate a parallel join leaves a rejected activation.
  model: |
    start -> and -> and2 -> end
    and -[#left]-> xor -> and2
    and -[#right]-> xor
  steps:
    - create: p
    - count: {and2 ACTIVATED: 1}
    - records:
        '!PROCESS_INSTANCE ACTIVATE_ELEMENT and2': [{rejectionType: INVALID_STATE}, {rejectionType: INVALID_STATE}]

- rule: An inclusive gateway takes all true flows, the default flow only without them, and its join waits for those
    taken.
  model: |
    start -> or
    or: or default=or-water
    or -[= thirst > 1]-> tea -> or2 -> bill
    or -[= thirst > 2]-> juice -> or2
    or -[= true]-> water -> or2
  steps:
    - {create: p, variables: {thirst: 3}}
    - jobs: [tea, juice]
    - complete: tea
    - jobs: [juice]
    - complete: juice
    - jobs: [bill]
    - {create: p, variables: {thirst: 2}}
    - complete: tea
    - {create: p, variables: {thirst: 0}}
    - jobs: [bill, bill, water]

- rule: The only flow of an exclusive or inclusive gateway causes an incident if its condition is false.
  model: |
    start -> or -[= false]-> tea
    start -> xor -[= false]-> juice
  steps:
    - create: p
    - incidents: [or CONDITION_ERROR, xor CONDITION_ERROR]
    - records: {INCIDENT CREATED or: {elementInstanceKey: $element:or, variableScopeKey: $element:or}}

- rule: An inclusive gateway that joins and forks runs once, also after an incident.
  model: |
    start -> and -[#left]-> or -[= thirst > 1]-> tea
    and -[#right]-> or -[= thirst > 2]-> juice
  steps:
    - create: p
    - incidents: [or EXTRACT_VALUE_ERROR]
    - {set: p, variables: {thirst: 3}}
    - resolve: or
    - jobs: [tea, juice]
    - complete: tea
    - complete: juice
    - active: []

- rule: An inclusive join waits for a task whose boundary event leads to it.
  model: |
    start -> and -> or -> end
    and -> brew
    slow: boundary on=brew duration=PT9M
    slow -> or
  steps:
    - create: p
    - count: {or ACTIVATED: 0}
    - clock: 9m
    - count: {or COMPLETED: 1, p COMPLETED: 1}

- rule: An inclusive join does not wait for a token that can only arrive on a flow that already has one.
  model: |
    start -> and -> or -> serve
    and -> xor -> or
    and -> brew -> xor
  steps:
    - create: p
    - jobs: [brew, serve]
    - complete: brew
    - jobs: [serve, serve]

- rule: Two tokens on one incoming flow activate an inclusive join twice.
  model: |
    start -> and -> or -> end
    and -> and2 -> throw1 -> xor -> or
    and2 -> throw2 -> xor
  steps:
    - create: p
    - count: {or COMPLETED: 2, p COMPLETED: 1}

- rule: An inclusive join waits across loops, links and throw events, but not for a loop that cannot reach it.
  model: |
    start -> and -> or -> serve
    and -> taste -> xor -[= bland]-> taste
    xor -[default]-> throw -> jump
    jump: throw link=kitchen
    land: catch link=kitchen
    land -> or
    and -> sweep -> xor2 -> sweep
  steps:
    - create: p
    - {complete: taste, variables: {bland: true}}
    - jobs: [taste, sweep]
    - {complete: taste, variables: {bland: false}}
    - jobs: [serve, sweep]

- rule: An inclusive join waits for tokens that are on their way between elements.
  model: |
    start -> and -> throw1 -> or -> end
    and -> throw2 -> throw3 -> xor -> or
  steps:
    - create: p
    - count: {or COMPLETED: 1, p COMPLETED: 1}

- rule: An event-based gateway holds the subscriptions, and closes the others when a timer is first.
  model: &offer |
    start -> wait
    wait: eventBasedGateway
    accepted: catch message=accepted key='="k"'
    declined: catch message=declined key='="k"'
    closed: catch signal=closed
    expired: catch duration=P1D
    wait -> accepted -> sign
    wait -> declined -> file
    wait -> closed -> notify
    wait -> expired -> remind
  steps:
    - create: p
    - records:
        TIMER CREATED expired: {elementInstanceKey: $element:wait}
        PROCESS_MESSAGE_SUBSCRIPTION CREATED: [{elementInstanceKey: $element:wait},
          {elementInstanceKey: $element:wait}]
    - clock: 1d
    - order: ['>PROCESS_INSTANCE COMPLETE_ELEMENT wait', wait COMPLETED, expired ACTIVATING, expired ACTIVATED,
        '>PROCESS_INSTANCE COMPLETE_ELEMENT expired', expired COMPLETED]
    - jobs: [remind]
    - count: {PROCESS_MESSAGE_SUBSCRIPTION DELETED: 2, SIGNAL_SUBSCRIPTION DELETED: 1}

- rule: A message or signal decides an event-based gateway, and its variables reach the process.
  model: *offer
  steps:
    - create: p
    - {publish: accepted, variables: {price: 4}}
    - variables: {p: {price: 4}}
    - count: {TIMER CANCELED: 1, PROCESS_MESSAGE_SUBSCRIPTION DELETED declined: 1}
    - create: p
    - {signal: closed, variables: {why: sold}}
    - variables: {p: {why: sold}}
    - jobs: [sign, notify]

- rule: A cancellation closes all subscriptions of an event-based gateway.
  model: *offer
  steps:
    - create: p
    - cancel: p
    - count: {TIMER CANCELED: 1, PROCESS_MESSAGE_SUBSCRIPTION DELETED: 2, SIGNAL_SUBSCRIPTION DELETED: 1}

- rule: Of two buffered messages, an event-based gateway consumes one and leaves the other for the next instance.
  model: *offer
  steps:
    - {publish: accepted, timeToLive: 3600000}
    - {publish: declined, timeToLive: 3600000}
    - create: p
    - count: {JOB CREATED: 1}
    - create: p
    - jobs: [sign, file]

- rule: The correlation of the second buffered message for an event-based gateway is rejected.
  model: *offer
  steps:
    - {publish: accepted, timeToLive: 3600000}
    - {publish: declined, timeToLive: 3600000}
    - create: p
    - records: {'!PROCESS_MESSAGE_SUBSCRIPTION CORRELATE': {rejectionType: INVALID_STATE}}
    - count: {MESSAGE_SUBSCRIPTION REJECTED: 1}

- rule: Of two timers that are due together, only one decides an event-based gateway.
  model: |
    start -> wait -> day -> remind
    wait -> hours -> remind
    wait: eventBasedGateway
    day: catch duration=P1D
    hours: catch duration=PT24H
  steps:
    - create: p
    - clock: 1d
    - jobs: [remind]
    - count: {TIMER TRIGGERED: 1}
    - records: {'!TIMER TRIGGER': {rejectionType: NOT_FOUND}}

- rule: An event-based gateway cannot wait twice for one signal.
  steps:
    - deploy: |
        start -> wait -> one
        wait -> two
        wait: eventBasedGateway
        one: catch signal=bell
        two: catch signal=bell
      status: 400

- rule: Of two buffered messages, an event-based gateway takes that of the flow which is first in the document.
  differs: Zeebe takes the last (source only). Skep keeps to document order, as Camunda's manual says.
  model: *offer
  steps:
    - {publish: accepted, timeToLive: 3600000}
    - {publish: declined, timeToLive: 3600000}
    - create: p
    - jobs: [sign]

- rule: Parallel branches advance in turn, so the longer one writes a shared variable last.
  model: |
    start -> and -> short
    and -> throw -> throw2 -> long
    and -> brief
    short: scriptTask script.expression==1 script.resultVariable=route
    long: scriptTask script.expression==2 script.resultVariable=route
    brief: scriptTask script.expression==3 script.resultVariable=route
  steps:
    - create: p
    - variables: {p: {route: 2}}

- rule: An inclusive join in a loop waits for its branches in every round.
  model: |
    start -> xor -> or -[= true]-> tea -> or2 -> xor
    or -[= thirsty]-> juice -> or2
  steps:
    - {create: p, variables: {thirsty: true}}
    - complete: tea
    - complete: juice
    - {complete: juice, variables: {thirsty: false}}
    - jobs: [tea]
    - complete: tea
    - complete: tea
    - count: {or2 COMPLETED: 3}

- rule: An inclusive join waits for a token that stands at a parallel join before it.
  model: |
    start -> or -> serve
    start -> and -> or
    start -> brew -> and
  steps:
    - create: p
    - jobs: [brew]
    - complete: brew
    - jobs: [serve]

- rule: A condition decides an event-based gateway when it is or becomes true, and is closed by another event.
  model: |
    start -> wait -> cheap -> buy
    wait -> expired -> remind
    wait: eventBasedGateway
    cheap: catch condition==price<5
    expired: catch duration=P1D
  steps:
    - {create: p, variables: {price: 4}}
    - {create: p, variables: {price: 9}}
    - {set: p, variables: {price: 3}}
    - create: p
    - clock: 1d
    - jobs: [buy, buy, remind]
    - count: {TIMER CANCELED: 2, CONDITIONAL_SUBSCRIPTION DELETED: 1}

- rule: Of two true conditions, one decides an event-based gateway and the other is closed.
  model: |
    start -> wait -> warm -> swim
    wait -> dry -> swim
    wait: eventBasedGateway
    warm: catch condition==heat>20
    dry: catch condition==rain=0
  steps:
    - {create: p, variables: {heat: 25, rain: 0}}
    - jobs: [swim]
    - count: {CONDITIONAL_SUBSCRIPTION TRIGGERED: 1, CONDITIONAL_SUBSCRIPTION DELETED: 1}

- rule: A condition that is true at once closes the message and the timer of its event-based gateway.
  model: |
    start -> wait -> warm -> swim
    wait -> call
    wait -> dusk
    wait: eventBasedGateway
    warm: catch condition==heat>20
    call: catch message=call key='="k"'
    dusk: catch duration=PT8H
  steps:
    - {create: p, variables: {heat: 25}}
    - active: [p, swim]
    - count: {TIMER CANCELED: 1, PROCESS_MESSAGE_SUBSCRIPTION DELETED: 1}
