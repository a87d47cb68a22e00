- rule: A call activity copies the visible variables to a new instance, and takes back all but changed inputs.
  model: &repair |
    p: process
      start -> send -> end
      send: callActivity calls==shop in:part=chain
      late: boundary on=send duration=P1D
    garage: process
      phone: start message=phone
      daily: start cycle=R/P9D
      door: start
      door -> mend
  steps:
    - &create {create: p, variables: {shop: garage}}
    - variables: {garage: {shop: garage, part: chain}}
    - records:
        VARIABLE CREATED shop: {processInstanceKey: $element:garage, processDefinitionKey: $definition:garage}
        garage ACTIVATING: &parent {parentProcessInstanceKey: $element:p, parentElementInstanceKey: $element:send,
          rootProcessInstanceKey: $element:p}
        door-mend TAKEN: *parent
        mend ACTIVATED: *parent
    - {complete: mend, variables: {cost: 12, part: brake}}
    - order: [send ACTIVATED, garage ACTIVATING, door ACTIVATED, garage COMPLETED, send COMPLETING, p COMPLETED]
    - variables: {p: {shop: garage, cost: 12}}
    - count: {phone ACTIVATED: 0, daily ACTIVATED: 0}

- rule: The copies in the called instance overwrite what changed in the caller, and unchanged inputs return too.
  model: *repair
  steps:
    - *create
    - {set: p, variables: {shop: other}}
    - complete: mend
    - variables: {p: {shop: garage, part: chain}}

- rule: A boundary event ends the called instance first, and takes none of its variables.
  model: *repair
  steps:
    - *create
    - {set: mend, variables: {cost: 12}}
    - clock: 1d
    - order: [send TERMINATING, garage TERMINATING, garage TERMINATED, send TERMINATED, late ACTIVATED, p COMPLETED]
    - variables: {p: {shop: garage}}

- rule: A called instance is cancelled only with its root.
  model: *repair
  steps:
    - *create
    - {cancel: garage, status: 409}
    - cancel: p
    - order: [p TERMINATING, send TERMINATING, mend TERMINATED, garage TERMINATED, send TERMINATED, p TERMINATED]

- rule: Without propagation, only inputs go to the called instance and only outputs return.
  model: |
    p: process
      start -> a -> b -> c -> d
      a: callActivity calls=garage calledElement.propagateAllParentVariables=false in:part==bike out:a==cost
      b: callActivity calls=garage calledElement.propagateAllParentVariables=false out:b==cost
      c: callActivity calls=garage calledElement.propagateAllChildVariables=false
      d: callActivity calls=garage calledElement.propagateAllChildVariables=false out:d==cost
    garage: process
      door: start out:cost==12
  steps:
    - {create: p, variables: {bike: 1}}
    - variables:
        garage#1: {part: 1, cost: 12}
        garage#2: {cost: 12}
        a: {part: 1, cost: 12}
        c: {}
        p: {bike: 1, a: 12, b: 12, d: 12}

- rule: Without propagation, a call activity with inputs passes all its local variables.
  model: |
    p: process
      start -> send
      send: callActivity calls=garage calledElement.propagateAllParentVariables=false each==[7] item=bike in:a==1
    garage: process
      start2 -> mend
  steps:
    - create: p
    - variables: {garage: {a: 1, bike: 7, loopCounter: 1}}

- rule: Without propagation, a call activity without inputs still passes its item and loop counter.
  differs: Zeebe passes nothing (source only). The called instance would not know its item.
  model: |
    p: process
      start -> send
      send: callActivity calls=garage calledElement.propagateAllParentVariables=false each==[7] item=bike
    garage: process
      start2 -> mend
  steps:
    - create: p
    - variables: {garage: {bike: 7, loopCounter: 1}}

- rule: A failed input delays the call, and a call activity with a failed output can be cancelled.
  model: |
    p: process
      start -> send
      send: callActivity calls=garage in:a='=assert(bike, bike != null)' out:b='=assert(1, false)'
    garage: process
      start2
  steps:
    - create: p
    - {set: p, variables: {bike: 1}}
    - resolve: send
    - cancel: p
    - order: [INCIDENT RESOLVED, send ACTIVATED, send COMPLETING, INCIDENT CREATED, send TERMINATED, p TERMINATED]

- rule: The binding selects the latest version, that of the same deployment, or the latest with a tag.
  model:
    p.bpmn: |
      start -> a -> b -> c
      a: callActivity calls=garage
      b: callActivity calls=garage calledElement.bindingType=deployment
      c: callActivity calls=garage calledElement.bindingType=versionTag calledElement.versionTag=summer
    garage.bpmn: "garage: process versionTag.value=summer\n  start1"
  steps:
    - deploy: "garage: process versionTag.value=summer\n  start2"
    - deploy: "garage: process\n  start3"
    - create: p
    - records: {garage ACTIVATED: [{version: 3}, {version: 1}, {version: 2}]}

- rule: One message for the boundary events of nested calls lets the outermost continue.
  model: &chain |
    p: process
      start -> send
      send: callActivity calls=garage
      stop: boundary on=send message=stop key='="k"'
    garage: process
      start2 -> buy
      buy: callActivity calls=dealer
      halt: boundary on=buy message=stop key='="k"'
    dealer: process
      start3 -> pick
  steps:
    - create: p
    - publish: stop
    - order: [send TERMINATED, stop COMPLETED, p COMPLETED]
    - active: []

- rule: Paths lead from the root to an element, and number the call activities of a file by their sorted ids.
  model: *chain
  steps:
    - create: p
    - {fail: pick, retries: 0}
    - records:
        pick ACTIVATING: &paths
          elementInstancePath:
            [[$element:p, $element:send], [$element:garage, $element:buy], [$element:dealer, $element:pick]]
          processDefinitionPath: [$definition:p, $definition:garage, $definition:dealer]
          callingElementPath: [1, 0]
          rootProcessInstanceKey: $element:p
        INCIDENT CREATED: *paths

- rule: The records after an element's activation have no paths.
  model: *chain
  steps:
    - create: p
    - records: {pick ACTIVATED: {elementInstancePath: [], processDefinitionPath: [], callingElementPath: []}}

- rule: A called instance inherits the business id, unless the call activity gives another.
  model: |
    p: process
      start -> a -> b -> c
      a: callActivity calls=garage
      b: callActivity calls=garage calledElement.businessId=fixed
      c: callActivity calls=garage calledElement.businessId==own in:own=mapped
    garage: process
      start2
  steps:
    - {create: p, businessId: bike-7}
    - records: {garage COMPLETED: [{businessId: bike-7}, {businessId: fixed}, {businessId: mapped}]}

- rule: An empty business id at the call activity leaves the called instance without one.
  model: |
    p: process
      start -> send
      send: callActivity calls=garage calledElement.businessId=
    garage: process
      start2
  steps: [{create: p, businessId: bike-7}, {records: {garage COMPLETED: {businessId: ''}}}]

- rule: Without propagation or outputs, neither listeners nor an output element see the called instance's variables.
  model: |
    p: process
      start -> ask
      ask: callActivity each==[1] collect==price into=prices listener:end=log
        <zeebe:calledElement processId="quote" propagateAllChildVariables="false"/>
    quote: process
      start2: start out:price==8
  steps:
    - create: p
    - {activate: log, answer: {jobs: [{variables: {price: null}}]}}
    - complete: log
    - variables: {p: {prices: [null]}}

- rule: A process id from an expression is resolved within the binding.
  model:
    p.bpmn: |
      start -> ask -> recheck
      ask: callActivity calls==callee calledElement.bindingType=deployment
      recheck: callActivity calls==callee calledElement.bindingType=versionTag calledElement.versionTag=firm
    quote.bpmn: "quote: process\n  start"
  steps:
    - deploy: "quote: process versionTag.value=firm\n  start2"
    - deploy: "quote: process\n  start3"
    - {create: p, variables: {callee: quote}}
    - records: {quote COMPLETED: [{version: 1}, {version: 2}]}

- rule: The elements, tasks and decisions of nested calls name the root instance and its business id.
  model:
    rate.dmn: 'rate: 3'
    p.bpmn: |
      p: process
        start -> ask
        ask: callActivity calls=broker
      broker: process
        start2 -> forward
        forward: callActivity calls=quote
      quote: process
        start3 -> price -> sign
        price: businessRuleTask calledDecision.decisionId=rate calledDecision.resultVariable=rate
        sign: user
  steps:
    - {create: p, businessId: tender-9}
    - records:
        price-sign TAKEN: {rootProcessInstanceKey: $element:p}
        quote ACTIVATED: &rooted {rootProcessInstanceKey: $element:p, businessId: tender-9}
        USER_TASK CREATED: *rooted
        DECISION_EVALUATION EVALUATED: *rooted
