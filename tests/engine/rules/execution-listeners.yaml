- rule: Listeners run in order, after the mappings and before the element is activated or completed.
  model: &show |
    start -> play -> bow
    play: job in:a==1 out:b==a listener:start=tune listener:start=dim listener:end=clap listener:end=light
  steps:
    - create: p
    - {complete: tune, variables: {a: 2, pitch: 440}}
    - complete: dim
    - complete: play
    - {activate: clap, answer: {jobs: [{variables: {exactly: {a: 2, b: 2, pitch: 440}}}]}}
    - {complete: clap, variables: {b: 3, loud: true}}
    - complete: light
    - order: [play ACTIVATING, VARIABLE CREATED a, JOB CREATED tune, JOB COMPLETED tune, VARIABLE CREATED pitch,
        JOB COMPLETED dim, play ACTIVATED, play COMPLETING, VARIABLE CREATED b, JOB CREATED clap, JOB COMPLETED light,
        play COMPLETED]
    - variables: {p: {b: 3, loud: true}, play: {a: 2, pitch: 440}}
    - records:
        JOB COMPLETED dim: {jobKind: EXECUTION_LISTENER, jobListenerEventType: START, retries: 3, elementId: play}
        JOB COMPLETED clap: {jobKind: EXECUTION_LISTENER, jobListenerEventType: END}

- rule: A listener is retried like any job, and its incident repeats no earlier listener.
  model: *show
  steps:
    - create: p
    - {fail: tune, retries: 1, retryBackOff: 60000}
    - clock: 1m
    - complete: tune
    - {fail: dim, retries: 0}
    - incidents: [play EXECUTION_LISTENER_NO_RETRIES]
    - &retry {patch: jobs/$job:play, changeset: {retries: 1}}
    - resolve: play
    - complete: dim
    - {fail: play, retries: 0}
    - incidents: [play JOB_NO_RETRIES]
    - *retry
    - resolve: play
    - complete: play
    - {fail: clap, retries: 0}
    - incidents: [play EXECUTION_LISTENER_NO_RETRIES]
    - *retry
    - resolve: play
    - complete: clap
    - count: {JOB RECURRED_AFTER_BACKOFF tune: 1, JOB CREATED: 5}
    - cancel: p
    - count: {JOB CANCELED light: 1}

- rule: An error from a listener is rejected.
  model: |
    start -> play
    play: job listener:start=tune
    snapped: boundary on=play error=snap
  steps:
    - create: p
    - {throw: tune, errorCode: snap, status: 409}
    - active: [p, play]

- rule: The variables of an end listener become local to the enclosing scope.
  model: |
    start -> act
    act: subProcess
      start2 -> play -> bow
      play: task listener:end=clap
  steps:
    - {create: p, variables: {mood: 0}}
    - {complete: clap, variables: {mood: 5, roses: 2}}
    - variables: {p: {mood: 0}, act: {mood: 5, roses: 2}}

- rule: The variables of an end listener pass an input of the same name.
  model: |
    start -> play
    play: job in:mood==0 listener:end=clap
  steps:
    - create: p
    - complete: play
    - {complete: clap, variables: {mood: 5}}
    - variables: {p: {mood: 5}, play: {mood: 0}}

- rule: Boundary events begin after the start listeners, and see their variables.
  model: &curfew |
    start -> play
    play: job listener:start=tune listener:end=clap
    curfew: boundary on=play duration==limit
  steps:
    - create: p
    - clock: 5h
    - {complete: tune, variables: {limit: PT1H}}
    - records: {TIMER CREATED: [{dueDate: '$time:2031-01-06T06:00:00Z'}]}

- rule: Boundary events end before the end listeners.
  model: *curfew
  steps:
    - {create: p, variables: {limit: PT1H}}
    - complete: tune
    - complete: play
    - clock: 1h
    - jobs: [clap]

- rule: The events of a sub-process end before its end listeners.
  model: |
    start -> act
    act: subProcess listener:end=clap
      start2
      encore: eventSubProcess
        more: start message=more key='="k"' nonInterrupting
        more -> play
    curfew: boundary on=act duration=PT1H
  steps:
    - create: p
    - count: {TIMER CANCELED: 1, MESSAGE_SUBSCRIPTION DELETED: 1}

- rule: The resolution of a boundary event's incident repeats the start listeners.
  model: *curfew
  steps:
    - create: p
    - complete: tune
    - incidents: [play EXTRACT_VALUE_ERROR]
    - {set: p, variables: {limit: PT1H}}
    - resolve: play
    - jobs: [tune]

- rule: The resolution of a job type's incident repeats the start listeners.
  model: |
    start -> play
    play: job job==piece listener:start=tune
  steps:
    - create: p
    - complete: tune
    - incidents: [play EXTRACT_VALUE_ERROR]
    - resolve: play
    - jobs: [tune]

- rule: The resolution of a start listener's invalid type repeats the listeners before it.
  model: |
    p: process listener:start=tune listener:start==next
      start
  steps: &again
    - create: p
    - complete: tune
    - records: {INCIDENT CREATED: {errorType: EXTRACT_VALUE_ERROR}}
    - {set: p, variables: {next: dim}}
    - resolve: ''
    - jobs: [tune]
    - complete: tune
    - complete: dim
    - active: []

- rule: The resolution of an end listener's invalid type repeats the listeners before it.
  model: |
    start -> play
    play: task listener:end=tune listener:end==next
  steps: *again

- rule: Listeners wait for the incident of a mapping.
  model: |
    start -> play
    play: job in:a='=assert(1, n > 0)' out:b='=assert(1, n > 1)' listener:start=tune listener:end=clap
  steps:
    - {create: p, variables: {n: 0}}
    - jobs: []
    - {set: p, variables: {n: 1}}
    - resolve: play
    - complete: tune
    - complete: play
    - jobs: []
    - {set: p, variables: {n: 2}}
    - resolve: play
    - jobs: [clap]

- rule: The type and retries of a listener see the variables of earlier listeners.
  model: "p: process listener:start=tune listener:start==next\n  start -> play\n  play: task\n
    \   <zeebe:executionListeners><zeebe:executionListener eventType='end' type='c' retries='=n'/>
    </zeebe:executionListeners>"
  steps:
    - create: p
    - {complete: tune, variables: {next: dim, n: 7}}
    - active: [p]
    - complete: dim
    - records: {JOB CREATED c: {retries: 7}}

- rule: Scripts, decisions, messages and user tasks do their work between their listeners.
  model:
    fee.dmn: 'fee: n + 1'
    p.bpmn: |
      start -> sum -> rate -> cue -> sign
      sum: scriptTask script.expression==n script.resultVariable=a listener:start=s listener:end=e
      rate: businessRuleTask calledDecision.decisionId=fee calledDecision.resultVariable=b listener:start=s
      cue: receiveTask message=cue key==n listener:start=s listener:end=e
      sign: user assignmentDefinition.assignee==n listener:start=s listener:end=e
  steps:
    - create: p
    - {complete: s, variables: {n: 1}}
    - variables: {p: {a: 1}}
    - complete: e
    - {complete: s, variables: {n: 2}}
    - {complete: s, variables: {n: k}}
    - {publish: cue, variables: {c: 4}}
    - variables: {p: {a: 1, b: 3, c: 4}}
    - complete: e
    - {complete: s, variables: {n: ida}}
    - post: user-tasks/$task:sign/completion
    - records: {USER_TASK COMPLETED: {assignee: ida}}
    - complete: e
    - active: []

- rule: The listeners of processes, sub-processes and call activities enclose their content.
  model: |
    p: process listener:end=e
      start -> act
      act: subProcess listener:start=s listener:end=e
        start2 -> guest
        guest: callActivity calls==band listener:start=s listener:end=e
    trio: process listener:start=s listener:end=e
      start3
  steps:
    - create: p
    - {complete: act, variables: {stage: 1}}
    - {complete: guest, variables: {band: trio}}
    - {activate: s, answer: {jobs: [{elementId: trio, variables: {stage: 1, band: trio}}]}}
    - complete: trio
    - {complete: trio, variables: {fee: 9, stage: 2, band: duo}}
    - complete: guest
    - complete: act
    - {complete: p, variables: {last: 1}}
    - variables: {p: {fee: 9, last: 1}}
    - active: []

- rule: The trigger of a start event survives the listeners of its process or event sub-process.
  model: |
    p: process listener:start=s
      start -> wrong
      booked: start message=booked listener:end=e
      booked -> play
      wishes: eventSubProcess listener:start=s listener:end=e
        wish: start message=wish key='="k"' nonInterrupting out:song==title
  steps:
    - {publish: booked, variables: {hall: 2}}
    - complete: s
    - {complete: booked, variables: {seats: 80}}
    - {publish: wish, variables: {title: aria}}
    - complete: play
    - complete: s
    - active: [p, wishes]
    - complete: e
    - variables: {p: {hall: 2, seats: 80, song: aria}}
    - active: []

- rule: None, timer and signal start events wait for their end listeners.
  model: |
    a: start listener:end=e
    b: start cycle=R1/PT1H listener:end=e
    c: start signal=go listener:end=e
  steps:
    - create: p
    - clock: 1h
    - signal: go
    - active: [p, p, p, a, b, c]
    - {complete: b, variables: {n: 1}}
    - variables: {p#2: {n: 1}}

- rule: Gateways decide after their start listeners, whose variables stay local.
  model: |
    start -> xor -[= n = 1]-> or -[= n = 2]-> and -> race -> cue -> play
    xor -[default]-> wrong
    or -[= n = 1]-> wrong
    or -[#also = n > 1]-> and
    race -> late
    xor: xor listener:start=s
    or: or listener:start=s
    and: and listener:start=s
    race: eventBasedGateway listener:start=s
    cue: catch message=cue key==n
    late: catch duration=P1D
  steps:
    - create: p
    - {complete: xor, variables: {n: 1}}
    - {complete: or, variables: {n: 2}}
    - jobs: [s]
    - complete: and
    - {complete: race, variables: {n: k}}
    - publish: cue
    - active: [p, play]
    - variables: {p: {}}

- rule: A catch event after an event-based gateway runs its start and end listeners.
  differs: Zeebe skips the start listeners (source only). Skep executes what the model declares.
  model: |
    start -> race -> cue
    race -> late
    race: eventBasedGateway
    cue: catch signal=cue listener:start=s listener:end=e
    late: catch duration=P1D
  steps:
    - create: p
    - signal: cue
    - jobs: [s]
    - complete: s
    - jobs: [e]

- rule: Intermediate and end events act between their listeners.
  model: |
    start -> gong -> rest -> jump
    land -> mail -> quit
    gong: throw signal=gong out:n==1 listener:start=s listener:end=e
    rest: catch duration==span listener:start=s listener:end=e
    jump: throw link=l listener:start=s listener:end=e
    land: catch link=l listener:start=s listener:end=e
    mail: throw message=m job=post listener:start=s listener:end=e
    quit: end terminate listener:start=s listener:end=e
  steps:
    - create: p
    - count: {SIGNAL BROADCASTED: 0}
    - complete: s
    - count: {SIGNAL BROADCASTED: 1, VARIABLE CREATED n: 1}
    - complete: e
    - {complete: s, variables: {span: PT1H}}
    - clock: 1h
    - {activate: e, answer: {jobs: [{variables: {span: PT1H}}]}}
    - complete: e
    - complete: jump
    - complete: jump
    - complete: land
    - complete: land
    - complete: s
    - complete: post
    - complete: e
    - complete: s
    - active: [p, quit]
    - complete: e
    - count: {p COMPLETED: 1}

- rule: An escalation runs its end listeners only if it is not interrupted.
  model: |
    start -> act
    act: subProcess
      start2 -> cough -> faint
      cough: throw escalation=mild listener:start=s listener:end=e
      faint: end escalation=grave listener:start=s listener:end=e
    mild: boundary on=act escalation=mild nonInterrupting
    grave: boundary on=act escalation=grave listener:end=doctor
  steps:
    - create: p
    - complete: s
    - count: {mild COMPLETED: 1}
    - complete: e
    - complete: s
    - order: [faint ACTIVATED, faint TERMINATED, act TERMINATED, grave COMPLETING]
    - complete: doctor
    - count: {JOB CREATED e: 1, p COMPLETED: 1}

- rule: Errors and compensations are thrown after the start listeners, and end listeners follow the handlers.
  model: |
    start -> sell -> flop
    sold: boundary on=sell handler=refund
    refund: job isForCompensation
    flop: end error=flop listener:start=s
    rescue: eventSubProcess
      flopped: start error
      flopped -> undo
      undo: end compensate listener:start=s listener:end=e
  steps:
    - create: p
    - complete: sell
    - complete: flop
    - order: [flop ACTIVATED, flop TERMINATED]
    - jobs: [s]
    - complete: s
    - jobs: [refund]
    - complete: refund
    - complete: e
    - active: []

- rule: Listeners that could never run are refused.
  steps:
    - {deploy: 'start: start listener:start=s', status: 400}
    - {deploy: "start -> xor -> end\nxor: xor listener:end=e", status: 400}
    - {deploy: "start -> end\nend: end error=x listener:end=e", status: 400}
    - {deploy: "start -> a\nb: boundary on=a signal=x listener:start=s", status: 400}
    - {deploy: "start -> a\nb: boundary on=a handler=c listener:end=e\nc: job isForCompensation", status: 400}

- rule: A multi-instance activity runs beforeAll listeners once, and the others for each instance.
  model: &songs |
    start -> play
    play: task each==songs listener:beforeAll=plan listener:beforeAll=print listener:start=s listener:end=e
  steps:
    - create: p
    - {complete: plan, variables: {songs: [1, 2]}}
    - active: [p, play]
    - complete: print
    - complete: s
    - complete: s
    - complete: e
    - complete: e
    - records:
        JOB CREATED plan: [{jobListenerEventType: BEFORE_ALL, elementInstanceKey: $element:play#1}]
        JOB CREATED s: &each [{elementInstanceKey: $element:play#2}, {elementInstanceKey: $element:play#3}]
        JOB CREATED e: *each
    - active: []

- rule: A collection that the beforeAll listeners do not supply is an incident.
  model: *songs
  steps: [{create: p}, {complete: plan}, {complete: print}, {incidents: [play EXTRACT_VALUE_ERROR]}]

- rule: The variables of an instance's end listener go to the multi-instance body, and not into the output element.
  model: |
    start -> play
    play: job each==[1] collect==score into=scores listener:end=e
  steps:
    - create: p
    - {complete: play, variables: {score: 1}}
    - {complete: e, variables: {score: 2, roses: 3}}
    - variables: {p: {scores: [1]}}

- rule: Cancel listeners run from the innermost process outward, and cannot deny the cancellation.
  model: &tour |
    p: process listener:cancel=refund listener:cancel==next listener:end=e
      start -> guest
      guest: callActivity calls=trio
      storm: eventSubProcess
        thunder: start signal=thunder
    trio: process listener:cancel=pack
      start2 -> play
  steps:
    - create: p
    - {fail: play, retries: 0}
    - cancel: p
    - jobs: [pack]
    - {complete: pack, result: {type: userTask, denied: true}}
    - {fail: refund, retries: 0}
    - incidents: [p EXECUTION_LISTENER_NO_RETRIES]
    - {patch: jobs/$job:refund, changeset: {retries: 1}}
    - resolve: p
    - {complete: refund, variables: {next: sweep}}
    - active: [p]
    - complete: sweep
    - variables: {p: {next: sweep}}
    - records: {JOB CREATED: {elementId: p, jobKind: EXECUTION_LISTENER, jobListenerEventType: CANCEL}}
    - count: {p TERMINATED: 1, JOB CREATED e: 0}

- rule: A second cancellation during the cancel listeners is a conflict.
  differs: Zeebe's code for 8.10 answers 404, and that for 8.11 answers 409. The instance still exists.
  model: *tour
  steps: [{create: p}, {cancel: p}, {complete: pack}, {cancel: p, status: 409}]

- rule: The resolution of a cancel listener's invalid type repeats the listeners before it.
  model: *tour
  steps:
    - create: p
    - cancel: p
    - complete: pack
    - complete: refund
    - incidents: [p EXTRACT_VALUE_ERROR]
    - resolve: p
    - jobs: [refund]

- rule: An interrupting event sub-process leads to the end listeners of its process, not the cancel listeners.
  model: *tour
  steps: [{create: p}, {signal: thunder}, {complete: pack}, {jobs: [e]}]

- rule: A modification that ends the last element runs the cancel listeners.
  model: &booked |
    p: process listener:cancel=refund
      booked: start message=booked
      booked -> act
      act: subProcess
        start -> play
  steps:
    - publish: booked
    - {modify: p, terminateInstructions: [{elementInstanceKey: $element:play}]}
    - complete: refund
    - order: [play TERMINATED, act TERMINATED, JOB CREATED refund, JOB COMPLETED refund, p TERMINATED]

- rule: A modification ends the elements before their process begins to terminate.
  model: *booked
  steps:
    - publish: booked
    - {modify: p, terminateInstructions: [{elementInstanceKey: $element:play}]}
    - order: [act TERMINATED, p TERMINATING]

- rule: A cancellation cancels the job of a process's start listener.
  model: "p: process listener:start=s\n  start"
  steps: [{create: p}, {cancel: p}, {order: [JOB CANCELED s, p TERMINATED]}]

- rule: A compensation event in an event sub-process can name an activity of the enclosing scope.
  model: |
    start -> sell -> play
    sold: boundary on=sell handler=refund
    refund: job isForCompensation
    rescue: eventSubProcess
      flopped: start error
      flopped -> undo
      undo: end compensate=sell listener:end=e
  steps: [{create: p}, {complete: sell}, {throw: play, errorCode: x}, {complete: refund}, {jobs: [e]}]

- rule: A terminate end event ends the other elements only after its end listeners.
  model: |
    start -> play
    start -> quit
    quit: end terminate listener:end=e
  steps: [{create: p}, {jobs: [play, e]}, {complete: e}, {order: [play TERMINATED, p COMPLETED]}]

- rule: A start instruction skips the start listeners of the scopes around its element.
  model: |
    p: process listener:start=s
      start -> act
      act: subProcess listener:start=s
        start2 -> play
  steps: [{create: p, startInstructions: [{elementId: play}]}, {jobs: [play]}]

- rule: A listener's own headers override those of its element, and reach no other job.
  model: "start -> print\nprint: job header:paper=A4 header:ink=black\n
    \ <zeebe:executionListeners><zeebe:executionListener eventType='start' type='warm'>
    <zeebe:taskHeaders><zeebe:header key='ink' value='red'/></zeebe:taskHeaders></zeebe:executionListener>
    <zeebe:executionListener eventType='end' type='count'/></zeebe:executionListeners>"
  steps:
    - create: p
    - complete: warm
    - complete: print
    - complete: count
    - records:
        JOB COMPLETED: [{customHeaders: {exactly: {paper: A4, ink: red}}},
          &black {customHeaders: {exactly: {paper: A4, ink: black}}}, *black]

- rule: The listeners of scripts, decisions and user tasks have their headers, and no others.
  model: |
    start -> a
    start -> b
    start -> c
    start -> d
    a: scriptTask script.expression==1 script.resultVariable=x header:ink=red listener:start=warm
    b: businessRuleTask calledDecision.decisionId=x calledDecision.resultVariable=x header:ink=red listener:start=warm
    c: user assignmentDefinition.assignee=ida header:ink=red listener:start=warm
    d: userTask header:ink=red listener:start=warm
  steps:
    - create: p
    - records: {JOB CREATED: [&red {customHeaders: {exactly: {ink: red}}}, *red, *red, *red]}

- rule: A cancellation ends the listeners of every kind of element, with their incidents.
  model: |
    start -> a
    start -> b
    start -> c
    start -> d
    start -> e
    a: manualTask listener:start=warm
    b: receiveTask message=go key='="k"' listener:start=warm
    c: subProcess listener:start=warm
      start2
    d: callActivity calls=p listener:start=warm
    e: user listener:start=warm
  steps:
    - create: p
    - {fail: warm, retries: 0}
    - cancel: p
    - count: {JOB CANCELED: 5, INCIDENT RESOLVED: 1, p TERMINATED: 1}

- rule: All listeners of an agent's element have the key of its agent definition.
  model: |
    start -> advise
    advise: job agentDefinition.agentType=aiAgentTask each==[1] listener:beforeAll=brief listener:start=warm
  steps:
    - create: p
    - complete: brief
    - complete: warm
    - records:
        JOB CREATED: [&agent {customHeaders: {'io.camunda.zeebe:agentDefinitionKey': {not: ''}}}, *agent, *agent]

- rule: Cancel listeners replace the waiting start or end listeners of their process, and can have incidents.
  model: |
    p: process listener:start=warm listener:end=count listener:cancel=refund
      start -> stop
      stop: end terminate
  steps:
    - create: p
    - cancel: p
    - create: p
    - complete: warm
    - jobs: [refund, count]
    - cancel: p
    - complete: refund
    - {fail: refund, retries: 0}
    - incidents: [p EXECUTION_LISTENER_NO_RETRIES]
    - {patch: jobs/$job:refund, changeset: {retries: 1}}
    - resolve: p
    - complete: refund
    - count: {JOB CANCELED: 2, p TERMINATED: 2}

- rule: A boundary event waits for the cancel listeners of a called instance, whose variables stay there.
  model: |
    p: process
      start -> order
      order: callActivity calls=shop out:back==amount
      late: boundary on=order duration=PT1H
    shop: process listener:cancel=refund
      start2 -> print
  steps:
    - create: p
    - clock: 1h
    - {complete: refund, variables: {amount: 4}}
    - order: [JOB COMPLETED refund, shop TERMINATED, late ACTIVATED, p COMPLETED]
    - variables: {p: {}, shop: {amount: 4}}
