- rule: An activation needs a type, a timeout and a positive number of jobs.
  steps:
    - {activate: '', status: 400}
    - {activate: print, timeout: 0, status: 400}
    - {activate: print, maxJobsToActivate: 0, status: 400}
    - {activate: print, answer: {jobs: []}}

- rule: An activation returns the oldest free jobs of its type, with the variables that it asks for.
  model: &press |
    start -> print -> bind
    print: job header:paper=matt
  steps:
    - {create: p, variables: {n: 1, ink: red}}
    - {create: p, variables: {n: 2, ink: blue}}
    - create: p
    - activate: print
      maxJobsToActivate: 1
      worker: ann
      answer: {jobs: [{jobKey: $job:print, worker: ann, retries: 3, deadline: $time:2031-01-06T00:01:00Z,
        variables: {n: 1, ink: red}, customHeaders: {paper: matt}, elementInstanceKey: $element:print#1,
        processInstanceKey: $element:p#1, processDefinitionKey: $definition:p, processDefinitionVersion: 1}]}
    - records:
        JOB_BATCH ACTIVATED: {jobKeys: [$job:print], truncated: false, jobs: [{worker: ann, variables: {n: 1}}]}
    - {activate: bind, answer: {jobs: []}}
    - {activate: print, fetchVariable: [n], answer: {jobs: [{variables: {exactly: {n: 2}}}, {variables: {}}]}}
    - {activate: print, answer: {jobs: []}}

- rule: A completion is recorded with the worker and the deadline, its variables with the trigger, and it removes the
    job.
  model: *press
  steps:
    - create: p
    - {activate: print, worker: ann}
    - {complete: print, variables: 7, status: 400}
    - {complete: print, variables: {pages: 8}}
    - records:
        JOB COMPLETED: {worker: ann, retries: 3, deadline: $time:2031-01-06T00:01:00Z, variables: {},
          result: {denied: false}}
        PROCESS_EVENT TRIGGERING: {variables: {pages: 8}}
    - {complete: print, status: 404}
    - {fail: print, retries: 1, status: 404}
    - {throw: print, errorCode: jam, status: 404}
    - {patch: jobs/$job:print, changeset: {retries: 2}, status: 404}
    - {patch: jobs/$job:print, changeset: {timeout: 9}, status: 404}
    - {complete: bind, variables: null}
    - records: {JOB COMPLETED: {variables: {}}}

- rule: A listener's result on an ordinary job is recorded and has no effect.
  model: *press
  steps:
    - create: p
    - {complete: print, result: {type: userTask, denied: true, deniedReason: smudged}}
    - records: {JOB COMPLETED: {result: {denied: true, deniedReason: smudged}}}
    - {complete: bind, result: {type: userTask, corrections: {assignee: ann}}}
    - records: {JOB COMPLETED: {result: {correctedAttributes: [assignee], corrections: {assignee: ann}}}}
    - active: []

- rule: A failure with retries frees the job, and its variables are local to the task.
  model: *press
  steps:
    - {create: p, variables: {page: 0}}
    - {activate: print, worker: ann}
    - {fail: print, retries: 9, errorMessage: jam, variables: {page: 4}}
    - records: {JOB FAILED: {worker: ann, retries: 9, errorMessage: jam, variables: {page: 4}}}
    - {activate: print, answer: {jobs: [{retries: 9, variables: {page: 4}}]}}
    - complete: print
    - variables: {p: {page: 0}, print: {page: 4}}

- rule: The record of a failure has the deadline of the activation.
  model: *press
  steps:
    - create: p
    - activate: print
    - {fail: print, retries: 1}
    - records: {JOB FAILED: {deadline: $time:2031-01-06T00:01:00Z}}

- rule: A job that failed with a backoff is unavailable for exactly that time.
  model: *press
  steps:
    - create: p
    - {fail: print, retries: 1, retryBackOff: 60000}
    - clock: 59s
    - {activate: print, answer: {jobs: []}}
    - {complete: print, status: 409}
    - clock: 1s
    - count: {JOB RECURRED_AFTER_BACKOFF: 1}
    - {activate: print, answer: {jobs: [{retries: 1}]}}

- rule: A job without retries has an incident with its last message, and needs new retries and a resolution.
  model: *press
  steps:
    - create: p
    - {fail: print, retries: 1, errorMessage: jam}
    - {fail: print, retries: 0, errorMessage: fire, retryBackOff: 5}
    - clock: 1s
    - records:
        INCIDENT CREATED: {errorType: JOB_NO_RETRIES, errorMessage: fire, jobKey: $job:print,
          elementInstanceKey: $element:print, variableScopeKey: $element:print, processDefinitionKey: $definition:p}
    - {complete: print, status: 409}
    - {fail: print, retries: 1, status: 409}
    - {throw: print, errorCode: jam, status: 409}
    - {resolve: print, status: 409}
    - {patch: jobs/$job:print, changeset: {retries: 2}}
    - {activate: print, answer: {jobs: []}}
    - resolve: print
    - {resolve: print, status: 404}
    - {activate: print, answer: {jobs: [{retries: 2}]}}
    - fail: print
    - cancel: p
    - records: {INCIDENT RESOLVED: [{errorMessage: fire}, {key: $incident:print#2, errorMessage: {not: fire}}]}
    - count: {JOB CANCELED: 1}

- rule: The message of a failure is shortened above 10,000 characters, also in its incident.
  model: *press
  steps:
    - create: p
    - {fail: print, retries: 1, errorMessage: $text:10000}
    - {fail: print, errorMessage: $text:10001}
    - records:
        JOB FAILED: [{errorMessage: $text:10000}, {errorMessage: ~x...}]
        INCIDENT CREATED: {errorMessage: ~x...}

- rule: Jobs that time out keep their retries, and can be completed or activated again.
  model: *press
  steps:
    - create: p
    - create: p
    - activate: print
    - clock: 2m
    - count: {JOB TIMED_OUT: 2}
    - records: {'>JOB TIME_OUT': {sourceRecordPosition: -1}}
    - complete: print
    - {activate: print, answer: {jobs: [{retries: 3}]}}

- rule: A new timeout counts from its update, and can extend or shorten an activation.
  model: *press
  steps:
    - create: p
    - activate: print
    - clock: 30s
    - {patch: jobs/$job:print, changeset: {timeout: 600000}}
    - clock: 5m
    - count: {JOB TIMED_OUT: 0}
    - {patch: jobs/$job:print, changeset: {timeout: 1000}}
    - records: {JOB TIMEOUT_UPDATED: {deadline: $time:2031-01-06T00:05:31Z}}
    - clock: 1m
    - count: {JOB TIMED_OUT: 1}

- rule: An update records each changed attribute, the timeout with its duration, and then the whole job.
  differs: Zeebe's TIMEOUT_UPDATED comes last and has the timeout -1. Some clients cannot read a job in that state.
  model: *press
  steps:
    - create: p
    - {activate: print, worker: ann}
    - {patch: jobs/$job:print, changeset: {retries: 7, timeout: 9000, priority: 4}}
    - order: ['>JOB UPDATE', JOB TIMEOUT_UPDATED, JOB RETRIES_UPDATED, JOB PRIORITY_UPDATED, JOB UPDATED]
    - records: {JOB TIMEOUT_UPDATED: {timeout: 9000}, JOB UPDATED: {retries: 7, priority: 4, worker: ann}}

- rule: An update cannot set retries below one.
  model: *press
  steps:
    - create: p
    - {patch: jobs/$job:print, changeset: {retries: 0}, status: 400}
    - {patch: jobs/$job:print, changeset: {retries: -2}, status: 400}

- rule: An update of the timeout is invalid for a job that is not activated.
  model: *press
  steps:
    - create: p
    - {patch: jobs/$job:print, changeset: {timeout: 9000}, status: 400}

- rule: Jobs are activated by descending priority and then by age, also after an update of a free or activated job.
  model: |
    start -> print
    print: job jobPriorityDefinition.priority==rank
  steps:
    - {create: p, variables: {rank: -3}}
    - {create: p, variables: {rank: 0}}
    - {create: p, variables: {rank: 6}}
    - {create: p, variables: {rank: 1}}
    - {patch: jobs/$job:print#4, changeset: {priority: 6}}
    - activate: print
      answer: {jobs: [{jobKey: $job:print#3}, {jobKey: $job:print#4}, {priority: 0}, {priority: -3}]}
    - {patch: jobs/$job:print#1, changeset: {priority: 8}}
    - clock: 2m
    - {activate: print, maxJobsToActivate: 1, answer: {jobs: [{priority: 8}]}}

- rule: Each leased activation has a new token, and workers without leases skip a job that has had one.
  model: *press
  steps:
    - create: p
    - {activate: print, withLease: true, as: first}
    - {fail: print, retries: 2, jobLeaseToken: $answer:first.jobs.0.jobLeaseToken}
    - create: p
    - {activate: print, maxJobsToActivate: 1, answer: {jobs: [{jobKey: $job:print#2}]}}
    - activate: print
      withLease: true
      as: second
      answer: {jobs: [{jobLeaseToken: {not: $answer:first.jobs.0.jobLeaseToken}}]}
    - clock: 2m
    - {activate: print, answer: {jobs: [{jobKey: $job:print#2}]}}
    - {complete: print, jobLeaseToken: $answer:second.jobs.0.jobLeaseToken}

- rule: A job has the tags and the business id of its instance.
  model: *press
  steps:
    - {create: p, businessId: b7, tags: [rush]}
    - {fail: print, retries: 1}
    - create: p
    - records:
        JOB CREATED: [{businessId: b7, tags: [rush]}, {businessId: '', tags: []}]
        JOB FAILED: {businessId: b7}

- rule: A completion can assign a business id once, which only later jobs have.
  model: *press
  steps:
    - create: p
    - {complete: print, businessId: $text:257, status: 400}
    - {complete: print, businessId: b7}
    - {complete: bind, businessId: b8, status: 409}
    - jobs: [bind]
    - records:
        PROCESS_INSTANCE_BUSINESS_ID ASSIGNED: [{businessId: b7, processInstanceKey: $element:p, bpmnProcessId: p}]
        JOB CREATED bind: {businessId: b7}

- rule: The record of a completion that assigns a business id does not have it.
  model: *press
  steps:
    - create: p
    - {complete: print, businessId: b7}
    - records: {JOB COMPLETED: {businessId: ''}}

- rule: A completion cannot assign a business id while those are unique.
  settings:
    CAMUNDA_PROCESSINSTANCECREATION_BUSINESSIDUNIQUENESSENABLED: true
  model: *press
  steps:
    - create: p
    - {complete: print, businessId: b7, status: 409}

- rule: A job of a called instance inherits the business id and the root, assigns none, and runs while the caller is
    suspended.
  model: |
    p: process
      start -> order
      order: callActivity calls=shop
    shop: process
      start2 -> print
  steps:
    - create: p
    - {complete: print, businessId: b7, status: 409}
    - complete: print
    - {create: p, businessId: b8}
    - records: {JOB CREATED: {businessId: b8, rootProcessInstanceKey: $element:p}}
    - post: process-instances/$element:p/suspension
    - {activate: print, answer: {jobs: [{elementId: print}]}}
    - complete: print
    - post: process-instances/$element:p/resumption
    - active: []

- rule: The jobs and incidents of a suspended instance accept no request, until it is resumed.
  model: &both |
    start -> print
    start -> cut
    start -> fold
  steps:
    - create: p
    - fail: cut
    - {patch: jobs/$job:cut, changeset: {retries: 1}}
    - {fail: fold, retries: 1, retryBackOff: 1000}
    - post: process-instances/$element:p/suspension
    - clock: 1m
    - {activate: print, answer: {jobs: []}}
    - {activate: fold, answer: {jobs: []}}
    - {complete: print, status: 409}
    - {fail: print, status: 409}
    - {throw: print, errorCode: jam, status: 409}
    - {patch: jobs/$job:print, changeset: {retries: 5}, status: 409}
    - {resolve: cut, status: 409}
    - post: process-instances/$element:p/resumption
    - {activate: print, answer: {jobs: [{retries: 3}]}}
    - {activate: fold, answer: {jobs: [{retries: 1}]}}
    - resolve: cut

- rule: A suspension is recorded for each job that is not activated, and a cancellation cancels all.
  model: *both
  steps:
    - create: p
    - activate: cut
    - post: process-instances/$element:p/suspension
    - cancel: p
    - count: {JOB SUSPENDED: 2, JOB SUSPENDED cut: 0, JOB CANCELED: 3}

- rule: An activation stops before it exceeds the message size, and a job that alone is too large gets an incident.
  model: *press
  steps:
    - {create: p, variables: {text: $text:2100000}}
    - {create: p, variables: {text: $text:2100000}}
    - {set: p, variables: {art: $text:2100000}}
    - {activate: print, answer: {jobs: [{jobKey: $job:print#1}]}}
    - {activate: print, answer: {jobs: []}}
    - incidents: [print MESSAGE_SIZE_EXCEEDED]
    - resolve: print
    - {activate: print, fetchVariable: [title], answer: {jobs: [{jobKey: $job:print#2}]}}

- rule: A completion can repeat the business id that the instance has.
  differs: Zeebe answers 409. Success makes a retry safe.
  model: *press
  steps:
    - create: p
    - {complete: print, businessId: b7}
    - {complete: bind, businessId: b7, status: 204}

- rule: An update of one attribute is also recorded as an update of the job.
  model: *press
  steps:
    - create: p
    - {patch: jobs/$job:print, changeset: {retries: 7}}
    - order: ['>JOB UPDATE', JOB RETRIES_UPDATED, JOB UPDATED]

- rule: A report on a leased job needs its token, but a cancellation does not.
  model: *press
  steps:
    - create: p
    - {activate: print, withLease: true}
    - {complete: print, status: 409}
    - {throw: print, errorCode: jam, status: 409}
    - {throw: print, errorCode: jam, jobLeaseToken: old, status: 409}
    - cancel: p
    - count: {JOB CANCELED: 1}

- rule: A job lists the secrets of its inputs with their paths, and the job of a listener does not.
  model: |
    start -> print
    print: job 'in:login.pin=="#" + camunda.secrets.press' listener:start=warm
  steps:
    - create: p
    - complete: warm
    - records:
        JOB CREATED: [{secretReferences: []}, {secretReferences: [{secretReference: press, path: /login/pin}]}]

- rule: A failure of a leased job needs its token, and an update refuses only a wrong one.
  model: &print |
    start -> print
  steps:
    - create: p
    - {activate: print, withLease: true, as: lease}
    - {patch: jobs/$job:print, changeset: {retries: 6}}
    - {patch: jobs/$job:print, changeset: {retries: 7}, jobLeaseToken: old, status: 409}
    - {patch: jobs/$job:print, changeset: {retries: 8}, jobLeaseToken: $answer:lease.jobs.0.jobLeaseToken}
    - {fail: print, retries: 1, status: 409}
    - {fail: print, retries: 1, jobLeaseToken: old, status: 409}
    - {fail: print, retries: 1, jobLeaseToken: $answer:lease.jobs.0.jobLeaseToken}
    - {activate: print, withLease: true, as: lease}
    - {throw: print, errorCode: jam, jobLeaseToken: $answer:lease.jobs.0.jobLeaseToken}
    - records: {JOB RETRIES_UPDATED: [{retries: 6}, {retries: 8}], JOB ERROR_THROWN: [{errorCode: jam}]}

- rule: The deadline of an activation counts from the pinned clock.
  model: *print
  steps:
    - create: p
    - {put: clock, timestamp: '$time:2031-03-01T00:00:00Z'}
    - {activate: print, answer: {jobs: [{deadline: '$time:2031-03-01T00:01:00Z'}]}}
    - post: clock/reset

- rule: Negative and extreme priorities keep their order across activations.
  model: |
    start -> print
    print: job jobPriorityDefinition.priority==rank each==[-2147483648,-3,2147483647,0,-2] item=rank
  steps:
    - create: p
    - {activate: print, maxJobsToActivate: 2, answer: {jobs: [{priority: 2147483647}, {priority: 0}]}}
    - {activate: print, answer: {jobs: [{priority: -2}, {priority: -3}, {priority: -2147483648}]}}

- rule: A job without a lease ignores a token.
  model: *print
  steps:
    - create: p
    - activate: print
    - {complete: print, jobLeaseToken: any}
    - active: []
