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

- rule: A job with a missing secret gives its place in an activation to the next job.
  settings: *store
  model: *lost
  steps:
    - create: p
    - deploy: *door
    - create: p
    - {activate: unlock, maxJobsToActivate: 1, answer: {jobs: [{jobKey: $job:unlock#2}]}}

- rule: A job with a missing secret is recorded as activated.
  differs: Zeebe leaves it out. Skep reads secrets after the activation, so no job is parked for them.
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

- rule: A job that was withheld for its secret has no lease.
  settings: *store
  model: *door
  steps:
    - create: p
    - {set: unlock, local: true, variables: {code: camunda.secrets.gate}}
    - {activate: unlock, withLease: true, answer: {jobs: []}}
    - {set: unlock, local: true, variables: {code: camunda.secrets.door}}
    - resolve: unlock
    - {activate: unlock, answer: {jobs: [{variables: {code: oak}}]}}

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

- rule: Every job that lacks the same secret gets one incident, which names it.
  model: |
    start -> unlock
    unlock: job each==[1,2,3] in:code==camunda.secrets.attic
  steps:
    - create: p
    - {activate: unlock, answer: {jobs: []}}
    - records:
        INCIDENT CREATED: [&attic {errorType: SECRET_RESOLUTION_ERROR, errorMessage: ~attic}, *attic, *attic]

- rule: A reference may have spaces and backticks, and one in a comment or below another name is none.
  settings: &vaultStore
    CAMUNDA_SECRETS_STORES_ENV_DEFAULT_PREFIX: SAFE_
    SAFE_door: oak
    SAFE_door2: elm
    SAFE_gate: iron
  model: |
    start -> spaced -> noted -> other
    spaced: job 'in:a==camunda . secrets . door' in:b==camunda.secrets.`gate` 'in:c=="\\" + camunda.secrets.door2'
    noted: job 'in:a==camunda.secrets.door + camunda.secrets.door // camunda.secrets.attic'
    other: job in:a==box.camunda.secrets.attic in:b==mycamunda.secrets.attic in:c==camunda.secrets
  steps:
    - {create: p, variables: {box: {camunda: {secrets: {attic: dust}}}}}
    - {activate: spaced, answer: {jobs: [{variables: {a: oak, b: iron, c: '\elm'}}]}}
    - complete: spaced
    - {activate: noted, answer: {jobs: [{variables: {a: oakoak}}]}}
    - complete: noted
    - {activate: other, answer: {jobs: [{variables: {a: dust, b: null}}]}}
    - records: {JOB CREATED other: {secretReferences: []}}

- rule: The name of a secret may have a hyphen or begin with an underscore.
  model: "start -> unlock\nunlock: job in:a==camunda.secrets.`back-door` in:b==camunda.secrets._9"
  steps:
    - create: p
    - records: {JOB CREATED: {secretReferences: [{secretReference: back-door}, {secretReference: _9}]}}

- rule: A name with letters beyond ASCII is a reference to a secret.
  model: "start -> unlock\nunlock: job in:a==camunda.secrets.tür"
  steps:
    - create: p
    - records: {JOB CREATED: {secretReferences: [{secretReference: tür}]}}

- rule: A job does not need the secret of an input that a later one replaces.
  settings: *vaultStore
  model: |
    start -> same -> higher
    same: job in:a==camunda.secrets.attic in:a==camunda.secrets.door
    higher: job in:a.pin==camunda.secrets.attic in:a==camunda.secrets.door
  steps:
    - create: p
    - &vaultSame {activate: same, answer: {jobs: [{variables: {a: oak}}]}}
    - complete: same
    - &vaultHigher {activate: higher, answer: {jobs: [{variables: {a: oak}}]}}

- rule: A job does not need the secret of a cluster variable whose input a later one replaces.
  settings: *vaultStore
  model: |
    start -> same -> higher
    same: job in:a==camunda.vars.env.old in:a==camunda.vars.env.new
    higher: job in:a.pin==camunda.vars.env.old in:a==camunda.vars.env.new
  steps:
    - {post: cluster-variables/global, name: old, kind: SECRET_REFERENCE, value: camunda.secrets.attic}
    - &vaultNew {post: cluster-variables/global, name: new, kind: SECRET_REFERENCE, value: camunda.secrets.door}
    - create: p
    - *vaultSame
    - complete: same
    - *vaultHigher

- rule: In a context, a secret is inserted only at the entry that refers to it.
  settings: *vaultStore
  model: |
    start -> direct -> shared
    direct: job 'in:a=={echo: note, lock: {pin: camunda.secrets.door}}'
    shared: job 'in:a=={echo: note, lock: {pin: camunda . vars . env . `new`}} // camunda.vars.env.old'
  steps:
    - *vaultNew
    - {create: p, variables: {note: camunda.secrets.door}}
    - activate: direct
      answer: &vaultEntry {jobs: [{variables: {a: {echo: camunda.secrets.door, lock: {pin: oak}}}}]}
    - complete: direct
    - {activate: shared, answer: *vaultEntry}

- rule: An input needs only the secrets below the field that it reads, also if another field begins with that name.
  settings: *vaultStore
  model: |
    start -> unlock
    unlock: job in:a==camunda.vars.env.inn.bar 'in:b==camunda.vars.env.inn.bar.pin + camunda.vars.env.inn.yard'
  steps:
    - post: cluster-variables/global
      name: inn
      kind: SECRET_REFERENCE
      value: {bar: {pin: camunda.secrets.door}, barn: {pin: camunda.secrets.attic}, yard: camunda.secrets.gate}
    - create: p
    - {activate: unlock, answer: {jobs: [{variables: {a: {pin: oak}, b: oakiron}}]}}

- rule: The secret in a tenant's cluster variable hides that in the global one.
  settings: *vaultStore
  model: |
    start -> unlock
    unlock: job in:a==camunda.vars.env.new in:b==camunda.vars.tenant.new in:c==camunda.vars.cluster.new
  steps:
    - *vaultNew
    - {post: cluster-variables/tenants/%3Cdefault%3E, name: new, kind: SECRET_REFERENCE, value: camunda.secrets.gate}
    - create: p
    - {activate: unlock, answer: {jobs: [{variables: {a: iron, b: iron, c: oak}}]}}

- rule: The target of an input is no reference to a secret.
  model: "start -> unlock\nunlock: job in:camunda.secrets.attic==4"
  steps:
    - create: p
    - records: {JOB CREATED: {secretReferences: []}}

- rule: A secret that one input uses twice is listed once.
  model: "start -> unlock\nunlock: job 'in:a==camunda.secrets.door + camunda.secrets.door'"
  steps:
    - create: p
    - records: {JOB CREATED: {secretReferences: [{secretReference: door, path: /a}]}}

- rule: A job does not need the secret of an input that a nested target replaces.
  settings: *vaultStore
  model: "start -> unlock\nunlock: job in:a==camunda.secrets.attic in:a.pin==camunda.secrets.door"
  steps:
    - create: p
    - &vaultPin {activate: unlock, answer: {jobs: [{variables: {a: {exactly: {pin: oak}}}}]}}

- rule: A job does not need the secret of a cluster variable whose input a nested target replaces.
  settings: *vaultStore
  model: "start -> unlock\nunlock: job in:a==camunda.vars.env.old in:a.pin==camunda.vars.env.new"
  steps:
    - {post: cluster-variables/global, name: old, kind: SECRET_REFERENCE, value: camunda.secrets.attic}
    - *vaultNew
    - create: p
    - *vaultPin

- rule: A client's text does not get the secret of an input that its nested target replaces.
  settings: *vaultStore
  model: "start -> unlock\nunlock: job in:a==camunda.vars.env.hut in:a.pin==note"
  steps:
    - {post: cluster-variables/global, name: hut, kind: SECRET_REFERENCE, value: {pin: camunda.secrets.door}}
    - {create: p, variables: {note: camunda.secrets.door}}
    - {activate: unlock, answer: {jobs: [{variables: {a: {pin: camunda.secrets.door}}}]}}
