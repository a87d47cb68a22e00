- rule: A worker gets the value of a secret, while variables and records keep the reference.
  settings: &store
    CAMUNDA_SECRETS_STORES_ENV_DEFAULT_PREFIX: SAFE_
    SAFE_door: oak
    SAFE_door2: elm
    SAFE_gate: iron
  model: &door |
    start -> unlock -> leave
    unlock: job 'in:code=="#" + camunda.secrets.door' out:copy==code out:direct==camunda.secrets.door
  steps:
    - create: p
    - {activate: unlock, answer: {jobs: [{variables: {code: '#oak'}}]}}
    - variables: {unlock: {code: '#camunda.secrets.door'}}
    - records: {JOB_BATCH ACTIVATED: {jobs: [{variables: {not: {code: '#oak'}}}]}}
    - complete: unlock
    - {activate: leave, answer: {jobs: [{variables: {copy: '#camunda.secrets.door', direct: null}}]}}
    - count: {SECRET_REFERENCE *: 0}

- rule: A job's record names the store of each secret.
  model: *door
  steps:
    - create: p
    - records: {JOB CREATED: {secretReferences: [{storeId: default, secretReference: door, path: /code}]}}

- rule: Secrets are inserted only where the model refers to them, also side by side and under unusual keys.
  settings: *store
  model: |
    start -> unlock
    unlock: job 'in:both==camunda.secrets.door + camunda.secrets.door2' in:echo==note
    start -> enter
    enter: job 'in:ring.keys=={"in/out~": camunda.secrets.gate, cut: [1.5, true]}'
  steps:
    - {create: p, variables: {note: camunda.secrets.door}}
    - activate: unlock
      answer: {jobs: [{variables: {both: oakelm, echo: camunda.secrets.door, note: camunda.secrets.door}}]}
    - {activate: enter, answer: {jobs: [{variables: {ring: {keys: {in/out~: iron, cut: [1.5, true]}}}}]}}

- rule: A worker need not fetch the variable of a secret.
  settings: *store
  model: *door
  steps:
    - {create: p, variables: {floor: 2}}
    - {activate: unlock, fetchVariable: [floor], answer: {jobs: [{variables: {exactly: {floor: 2}}}]}}

- rule: A job with missing secrets has one incident, and accepts updates but no reports.
  settings: *store
  model: &lost |
    start -> unlock
    unlock: job in:code==camunda.secrets.attic in:spare==camunda.secrets.shed
  steps:
    - create: p
    - incidents: []
    - {activate: unlock, answer: {jobs: []}}
    - incidents: [unlock SECRET_RESOLUTION_ERROR]
    - records: {INCIDENT CREATED: {jobKey: $job:unlock, variableScopeKey: $element:unlock}}
    - {complete: unlock, status: 409}
    - {fail: unlock, retries: 2, status: 409}
    - {throw: unlock, errorCode: stuck, status: 409}
    - {patch: jobs/$job:unlock, changeset: {retries: 8, priority: 4}}
    - {activate: unlock, answer: {jobs: []}}
    - count: {INCIDENT CREATED: 1}
    - resolve: unlock
    - {activate: unlock, answer: {jobs: []}}
    - cancel: p
    - count: {JOB CANCELED: 1, INCIDENT CREATED: 2, INCIDENT RESOLVED: 2}

- rule: A job with a missing secret has no timeout to update.
  settings: *store
  model: *lost
  steps:
    - create: p
    - activate: unlock
    - {patch: jobs/$job:unlock, changeset: {timeout: 5000}, status: 400}

- rule: The incident of a secret holds its job across a suspension.
  settings: *store
  model: *lost
  steps:
    - create: p
    - activate: unlock
    - post: process-instances/$element:p/suspension
    - post: process-instances/$element:p/resumption
    - {activate: unlock, answer: {jobs: []}}
    - count: {INCIDENT *: 1}

- rule: A job with a missing secret counts towards the maximum of an activation.
  differs: Zeebe gives its place to the next job. Skep lacks this, as it reads secrets after the activation.
  settings: *store
  model: *lost
  steps:
    - create: p
    - deploy: *door
    - create: p
    - {activate: unlock, maxJobsToActivate: 1, answer: {jobs: []}}
    - {activate: unlock, maxJobsToActivate: 1, answer: {jobs: [{jobKey: $job:unlock#2}]}}

- rule: A job with a missing secret is recorded as activated.
  differs: Zeebe leaves it out of the batch. Skep lacks this, as it reads secrets after the activation.
  settings: *store
  model: *lost
  steps:
    - create: p
    - deploy: *door
    - create: p
    - activate: unlock
    - records: {JOB_BATCH ACTIVATED: [{jobKeys: [$job:unlock#1, $job:unlock#2]}]}

- rule: A cluster variable of the kind SECRET_REFERENCE gives its secrets to the inputs that read them.
  settings: *store
  model: |
    start -> whole -> part -> neither
    whole: job in:all==camunda.vars.env.house
    part: job 'in:code==camunda.secrets.gate + camunda.vars.cluster.house.front.pin' in:again==camunda.secrets.door
    neither: job in:code==camunda.vars.env.memo in:none==camunda.vars.env.barn.pin in:n==camunda.vars.env.house.n
  steps:
    - post: cluster-variables/global
      name: house
      kind: SECRET_REFERENCE
      value: {front: {pin: camunda.secrets.door}, n: 7}
    - {post: cluster-variables/global, name: memo, value: camunda.secrets.door}
    - create: p
    - {activate: whole, answer: {jobs: [{variables: {all: {front: {pin: oak}, n: 7}}}]}}
    - complete: whole
    - {activate: part, answer: {jobs: [{variables: {code: ironoak, again: oak}}]}}
    - complete: part
    - {activate: neither, answer: {jobs: [{variables: {code: camunda.secrets.door, none: null, n: 7}}]}}
    - records:
        JOB CREATED whole: {secretReferences: [{secretReference: door, path: /all/front/pin}]}
        JOB CREATED neither: {secretReferences: []}

- rule: An input that chooses between secrets gives the chosen one.
  settings: *store
  model: |
    start -> unlock
    unlock: job 'in:code==if inside then camunda.vars.env.lock else camunda.secrets.gate'
  steps:
    - &lock {post: cluster-variables/global, name: lock, kind: SECRET_REFERENCE, value: camunda.secrets.door}
    - {create: p, variables: {inside: true}}
    - {create: p, variables: {inside: false}}
    - {activate: unlock, answer: {jobs: [{variables: {code: oak}}, {variables: {code: iron}}]}}

- rule: A cluster variable that names another secret by the time of the job causes an incident, which a correction
    or a modification ends.
  settings: *store
  model: &late |
    start -> unlock
    unlock: job in:code==camunda.vars.env.lock listener:start=knock
  steps:
    - *lock
    - create: p
    - create: p
    - {put: cluster-variables/global/lock, value: camunda.secrets.gate}
    - complete: knock
    - {activate: unlock, answer: {jobs: []}}
    - complete: knock
    - {activate: unlock, answer: {jobs: []}}
    - incidents: [unlock SECRET_RESOLUTION_ERROR, unlock SECRET_RESOLUTION_ERROR]
    - modify: p
      terminateInstructions: [{elementInstanceKey: $element:unlock}]
      activateInstructions: [{elementId: unlock}]
    - complete: knock
    - {activate: unlock, answer: {jobs: [{variables: {code: iron}}]}}
    - {set: unlock#1, local: true, variables: {code: camunda.secrets.gate}}
    - resolve: unlock#1
    - {activate: unlock, answer: {jobs: [{variables: {code: iron}}]}}

- rule: A reference stays a text if its cluster variable has lost it by the time of the job.
  settings: *store
  model: *late
  steps:
    - *lock
    - create: p
    - create: p
    - {put: cluster-variables/global/lock, value: open}
    - complete: knock
    - delete: cluster-variables/global/lock
    - complete: knock
    - activate: unlock
      answer: {jobs: [{variables: {code: camunda.secrets.door}}, {variables: {code: camunda.secrets.door}}]}

- rule: A job that was withheld for its secret stays leased, so only a worker with leases gets it.
  differs: Zeebe gives it no lease (inferred). Skep lacks this, as it reads secrets after the activation.
  settings: *store
  model: *door
  steps:
    - create: p
    - {set: unlock, local: true, variables: {code: camunda.secrets.gate}}
    - {activate: unlock, withLease: true, answer: {jobs: []}}
    - {set: unlock, local: true, variables: {code: camunda.secrets.door}}
    - resolve: unlock
    - {activate: unlock, answer: {jobs: []}}
    - {activate: unlock, withLease: true, answer: {jobs: [{variables: {code: oak}}]}}

- rule: A waiting worker gets the job behind one with a missing secret.
  settings: *store
  model: *lost
  steps:
    - create: p
    - deploy: *door
    - create: p
    - {activate: unlock, maxJobsToActivate: 1, requestTimeout: 3000, answer: {jobs: [{jobKey: $job:unlock#2}]}}

- rule: A job does not need the secret of a branch that its input did not take.
  differs: Zeebe needs it too (by a comment in its tests). The job never gets that secret.
  settings: *store
  model: |
    start -> unlock
    unlock: job 'in:code==if upstairs then camunda.secrets.attic else camunda.secrets.door'
  steps:
    - {create: p, variables: {upstairs: false}}
    - {activate: unlock, answer: {jobs: [{variables: {code: oak}}]}}
