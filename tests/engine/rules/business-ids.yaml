- rule: A running instance gets a business id once, and its last record has it.
  model: &claim start -> assess
  steps:
    - create: p
    - {post: &assign process-instances/$element:p/business-id-assignment, businessId: "", status: 400}
    - {post: *assign, businessId: $text:257, status: 400}
    - {post: *assign, businessId: c1}
    - {post: *assign, businessId: c2, status: 409}
    - complete: assess
    - {post: *assign, businessId: c2, status: 404}
    - create: p
    - {post: *assign, businessId: c2}
    - cancel: p
    - records:
        PROCESS_INSTANCE_BUSINESS_ID ASSIGNED: {businessId: c2, processInstanceKey: $element:p, bpmnProcessId: p}
        p COMPLETED: {businessId: c1}
        p TERMINATED: {businessId: c2}

- rule: Called instances get no business id.
  model: &called
    parent.bpmn: "p: process listener:end=file\n  start -> ask\n  ask: callActivity calls=child"
    child.bpmn: "child: process\n  start -> assess"
  steps:
    - create: p
    - {post: process-instances/$element:child/business-id-assignment, businessId: c1, status: 409}

- rule: By default, instances may share a business id of up to 256 characters.
  model: *claim
  steps:
    - {create: p, businessId: $text:256}
    - {create: p, businessId: $text:256}
    - {create: p, businessId: $text:257, status: 400}

- rule: A unique business id is taken in all versions until its instance ends, and is not assigned later.
  settings: &unique {CAMUNDA_PROCESSINSTANCECREATION_BUSINESSIDUNIQUENESSENABLED: true}
  model: *claim
  steps:
    - &create {create: p, businessId: c1}
    - deploy: "start -> assess\nfiled -> assess\nfiled: start message=filed"
    - &taken {create: p, businessId: c1, status: 409}
    - complete: assess
    - *create
    - cancel: p
    - {publish: filed, businessId: c1}
    - *taken
    - complete: assess
    - *create
    - create: p
    - {post: *assign, businessId: c2, status: 409}

- rule: A called instance neither needs nor takes a unique business id.
  settings: *unique
  model: *called
  steps:
    - *create
    - {create: child, businessId: c1}
    - cancel: p
    - {create: child, businessId: c1, status: 409}
    - *create
    - records: {child ACTIVATED: [{businessId: c1}, {businessId: c1}, {businessId: c1}]}

- rule: A migration moves a unique business id to the target, even if it is taken there.
  settings: *unique
  model: *claim
  steps:
    - *create
    - deploy: "q: process\n  start -> assess"
    - {migrate: p, map: {assess: assess}}
    - {create: q, businessId: c1, status: 409}
    - *create
    - {migrate: p, map: {assess: assess}}
    - cancel: p
    - {create: q, businessId: c1, status: 409}
    - complete: assess
    - {create: q, businessId: c1}

- rule: Assigning the same business id again succeeds.
  differs: Zeebe answers 409. Success makes a retry safe.
  model: *claim
  steps:
    - create: p
    - {post: *assign, businessId: c1}
    - {post: *assign, businessId: c1, status: 204}

- rule: A completing instance gets no business id.
  model: *called
  steps:
    - create: p
    - complete: assess
    - {post: *assign, businessId: c1, status: 409}
