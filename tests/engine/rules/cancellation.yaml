- rule: A cancellation begins outside and ends inside out, with all jobs, tasks, incidents and subscriptions.
  model: |
    start -> trip
    trip: subProcess
      start2 -> and -> fly
      and -> sign
      and -> visa
      and -> stay
      sign: user
      visa: catch message=visa key='="k"'
      stay: job each==[1,2]
  steps:
    - create: p
    - {throw: fly, errorCode: strike}
    - complete: stay
    - cancel: p
    - order: [p TERMINATING, trip TERMINATING, fly TERMINATING, fly TERMINATED, trip TERMINATED, p TERMINATED]
    - order: [USER_TASK CANCELING, USER_TASK CANCELED, sign TERMINATED]
    - count: {JOB CANCELED: 2, INCIDENT RESOLVED: 1, MESSAGE_SUBSCRIPTION DELETED: 1, stay TERMINATED: 2}
    - records:
        JOB CANCELED stay: {key: $job:stay#2, processInstanceKey: $element:p, processDefinitionVersion: 1}
        USER_TASK CANCELED sign: {userTaskKey: $task:sign, bpmnProcessId: p}
        p TERMINATED: {key: $element:p, version: 1, flowScopeKey: -1}

- rule: A cancellation has a record of its own before the termination.
  model: start -> fly
  steps:
    - create: p
    - cancel: p
    - order: [PROCESS_INSTANCE CANCELING, p TERMINATING]

- rule: Only an active root instance can be cancelled.
  model:
    parent.bpmn: "start -> book\nbook: callActivity calls=child"
    child.bpmn: "child: process\n  start -> fly"
  steps:
    - create: p
    - {cancel: book, status: 404}
    - {cancel: child, status: 409}
    - cancel: p
    - {cancel: p, status: 404}
    - create: p
    - complete: fly
    - {cancel: p, status: 404}

- rule: An instance whose cancellation waits for a listener cannot be cancelled again.
  differs: Zeebe's code for 8.10 answers 404, and that for 8.11 answers 409. The instance still exists.
  model: "start -> sign\nsign: user taskListener:canceling=notify"
  steps:
    - create: p
    - cancel: p
    - {cancel: p, status: 409}

- rule: The rejected cancellation of an unknown instance names no root.
  steps:
    - {post: process-instances/2251799813999999/cancellation, status: 404}
    - records: {"!PROCESS_INSTANCE CANCEL": {rootProcessInstanceKey: -1}}
