- rule: A request evaluates an expression with its variables, and reports warnings.
  steps:
    - {post: &evaluation expression/evaluation, variables: {fare: {net: 4}},
        expression: '=[fare.net / 8, "", null, {a: true}, @"2031-05-04", @"2031-05-04T09:00:00", @"PT7H", @"P4Y"]',
        answer: {result: [0.5, '', null, {a: true}, 2031-05-04, '2031-05-04T09:00:00', PT7H, P4Y], warnings: []}}
    - {post: *evaluation, expression: '=toll + 1', variables: null, answer: {result: null, warnings: {not: []}}}
    - {post: *evaluation, expression: '=1 +', status: 400}

- rule: An evaluation has a record.
  steps:
    - {post: *evaluation, expression: '=fare + 1', variables: {fare: 4}}
    - records: {EXPRESSION EVALUATED: {resultValue: 5, variables: {fare: 4}}}

- rule: A text without an equals sign is not evaluated.
  steps:
    - {post: *evaluation, expression: 2 * 3, answer: {result: 2 * 3}}
    - {post: *evaluation, expression: 'False', answer: {result: 'False'}}

- rule: A text without an equals sign that spells a number, a boolean or null has that value.
  steps:
    - {post: *evaluation, expression: '-2.5', answer: {result: -2.5}}
    - {post: *evaluation, expression: '2e3', answer: {result: 2000}}
    - {post: *evaluation, expression: 'true', answer: {result: true}}
    - {post: *evaluation, expression: 'null', answer: {result: null}}

- rule: An evaluation in a scope sees its variables, unless the request has the same name.
  model: |
    start -> ride
    ride: job in:b==2
  steps:
    - {create: p, variables: {a: 1, b: 1, c: 1}}
    - {post: *evaluation, expression: '=[a, b, c]', scopeKey: $element:ride, variables: {c: 3},
        answer: {result: [1, 2, 3]}}
    - complete: ride
    - {post: *evaluation, expression: '=1', scopeKey: $element:p, status: 404}

- rule: The key of the own process instance is available wherever an expression is.
  model: |
    p: process
      start -> xor -[= camunda.processInstance.key != null]-> wait -> order
      wait: catch condition='=paid and camunda.processInstance.key != null' out:outer==camunda.processInstance.key
      order: callActivity calls=taxi
    taxi: process
      start2 -> cab
      cab: subProcess in:inner==camunda.processInstance.key
        start3 -> ride
        start3 -> tip
        ride: job listener:start==string(camunda.processInstance.key)
        tip: user assignmentDefinition.assignee==string(camunda.processInstance.key)
      hail: boundary on=cab message=hail key==camunda.processInstance.key
  steps:
    - create: p
    - {set: p, variables: {paid: true}}
    - variables: {p: {paid: true, outer: $element:p}, cab: {inner: $element:taxi}}
    - records:
        JOB CREATED: {type: $element:taxi}
        USER_TASK ASSIGNED: {assignee: $element:taxi}
        MESSAGE_SUBSCRIPTION CREATED: {correlationKey: $element:taxi}

- rule: In a timer start event, the key of the process instance is null.
  steps:
    - deploy: |
        start: start cycle='=if camunda.processInstance.key != null then "R/P1D" else "R/PT2H"'
    - records: {TIMER CREATED: {dueDate: $time:2031-01-06T02:00:00Z}}

- rule: Cluster variables are visible only in their namespace, which a variable named camunda hides.
  model: |
    start -> ride
    ride: job job==camunda.vars.env.fleet.name in:a==fleet in:b==camunda.vars.env.no out:c==camunda.vars.cluster.fleet
  steps:
    - &fleet {post: cluster-variables/global, name: fleet, value: {name: cabs}}
    - create: p
    - variables: {ride: {a: null, b: null}}
    - {complete: cabs, variables: {camunda: {vars: {cluster: {fleet: own}}}}}
    - variables: {p: {c: own}}

- rule: The name of a cluster variable is unique in its scope and has no spaces, and changes apply at once.
  steps:
    - *fleet
    - {post: cluster-variables/global, name: fleet, value: 1, status: 409}
    - {post: cluster-variables/global, name: night fare, value: 1, status: 400}
    - {post: cluster-variables/global, name: '', value: 1, status: 400}
    - {put: cluster-variables/global/fleet, value: 2}
    - {post: *evaluation, expression: =camunda.vars.env.fleet, answer: {result: 2}}
    - delete: cluster-variables/global/fleet
    - {post: *evaluation, expression: =camunda.vars.env.fleet, answer: {result: null}}
    - {put: cluster-variables/global/fleet, value: 2, status: 404}
    - {delete: cluster-variables/global/fleet, status: 404}
    - order: [CLUSTER_VARIABLE CREATED, CLUSTER_VARIABLE UPDATED, CLUSTER_VARIABLE DELETED]

- rule: A tenant's cluster variable hides the global one, for that tenant only.
  settings:
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  steps:
    - {post: tenants, tenantId: north, name: North}
    - put: tenants/north/users/admin
    - {post: cluster-variables/global, name: fare, value: 1}
    - {post: cluster-variables/tenants/north, name: fare, value: 2}
    - deploy: &fares |
        start: start out:all='=[camunda.vars.env.fare, camunda.vars.tenant.fare, camunda.vars.cluster.fare]'
      tenantId: north
    - {deploy: *fares, tenantId: <default>}
    - {create: p, tenantId: north}
    - {create: p, tenantId: <default>}
    - records: {VARIABLE CREATED: [{value: '[2,2,1]', tenantId: north}, {value: '[1,null,1]'}]}

- rule: An update of a cluster variable keeps its kind, and replaces its metadata.
  steps:
    - {post: cluster-variables/global, name: pin, value: a, kind: SECRET_REFERENCE, metadata: {owner: ida}}
    - {put: cluster-variables/global/pin, value: b, metadata: {city: Oslo}}
    - records: {CLUSTER_VARIABLE UPDATED: {value: '"b"', kind: SECRET_REFERENCE, metadata: {exactly: {city: Oslo}}}}

- rule: An update keeps the metadata of a cluster variable, unless it has other or empty ones.
  differs: Zeebe removes them. In Skep a new value does not erase metadata.
  steps:
    - {post: cluster-variables/global, name: pin, value: a, metadata: {owner: ida}}
    - {put: cluster-variables/global/pin, value: c}
    - records: {CLUSTER_VARIABLE UPDATED: {metadata: {owner: ida}}}
    - {put: cluster-variables/global/pin, value: c, metadata: {}}
    - records: {CLUSTER_VARIABLE UPDATED: {metadata: {}}}

- rule: The business id of the instance is available wherever an expression is.
  model: |
    start -> xor -[= camunda.processInstance.businessId = "cab-7"]-> ride -> tip
    ride: job each==[camunda.processInstance.businessId,0] item=a until='=a = camunda.processInstance.businessId'
    tip: user in:b==camunda.processInstance.businessId taskListener:creating==camunda.processInstance.businessId
      <zeebe:assignmentDefinition candidateGroups="=[camunda.processInstance.businessId]"/>
  steps:
    - {create: p, businessId: cab-7}
    - complete: ride
    - {activate: cab-7, answer: {jobs: [{variables: {b: cab-7}, userTask: {candidateGroups: [cab-7]}}]}}

- rule: An evaluation gives the placeholder of a secret, unless a variable named camunda hides it.
  steps:
    - {post: expression/evaluation, expression: '="pin " + camunda.secrets.gate',
        answer: {result: pin camunda.secrets.gate}}
    - {post: expression/evaluation, expression: =camunda.secrets.gate, variables: {camunda: {a: 1}},
        answer: {result: null}}

- rule: The record of a cluster variable lists its secrets with their paths, if it is of that kind.
  steps:
    - {post: cluster-variables/global, name: plain, value: camunda.secrets.gate}
    - {post: cluster-variables/global, name: pins, kind: SECRET_REFERENCE, value: {doors: [camunda.secrets.gate]}}
    - {put: cluster-variables/global/pins, value: camunda.secrets.safe or camunda.secrets.safe}
    - records:
        CLUSTER_VARIABLE *: [{secretReferences: []}, {secretReferences: [{secretReference: gate, path: /doors/0}]},
          {secretReferences: [{secretReference: safe, path: ''}]}]

- rule: A list of keys and values in a variable or an earlier output becomes a context.
  model: |
    start -> price
    start: start 'out:pairs==[{key: "day", value: {net: 4}}]' out:a==context(pairs)
    price: scriptTask script.expression==context(rates) script.resultVariable=b
  steps:
    - {create: p, variables: {rates: [{key: night, value: 6}]}, awaitCompletion: true,
        answer: {variables: {a: {day: {net: 4}}, b: {night: 6}}}}

- rule: The key of the instance can name messages, signals, escalations and errors, and a missing business id is null.
  model: |
    start -> ride
    ride: subProcess in:id==camunda.processInstance.businessId
      start2 -> warn -> crash
      warn: throw escalation==string(camunda.processInstance.key)
      crash: end error==string(camunda.processInstance.key)
    towed: boundary on=ride error
    hail: boundary on=ride message==string(camunda.processInstance.key) key==1
    horn: boundary on=ride signal==string(camunda.processInstance.key)
  steps:
    - create: p
    - variables: {ride: {id: null}}
    - order: [towed COMPLETED, p COMPLETED]
    - records:
        PROCESS_MESSAGE_SUBSCRIPTION CREATING: {messageName: $element:p}
        SIGNAL_SUBSCRIPTION CREATED: {signalName: $element:p}
        ESCALATION NOT_ESCALATED: {escalationCode: $element:p}

- rule: An evaluation records its scope, and does not find it in another tenant.
  settings:
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
    CAMUNDA_SECURITY_MULTITENANCY_CHECKSENABLED: true
  steps:
    - {post: tenants, tenantId: north, name: North}
    - put: tenants/north/users/admin
    - {deploy: start -> ride, tenantId: <default>}
    - {create: p, tenantId: <default>}
    - {post: expression/evaluation, expression: =2, scopeKey: $element:ride, tenantId: north, status: 404}
    - {post: expression/evaluation, expression: =2, scopeKey: $element:ride}
    - records: {EXPRESSION EVALUATED: {scopeKey: $element:ride}}
