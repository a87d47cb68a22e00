- rule: A sub-process is the scope of its elements, and completes after its last path.
  model: |
    start -> garden -> end
    garden: subProcess
      start2 -> and -> mow -> end2
      and -> bed
      bed: subProcess
        start3 -> weed
  steps:
    - create: p
    - complete: mow
    - active: [p, garden, bed, weed]
    - complete: weed
    - order: [start-garden TAKEN, garden ACTIVATING, garden ACTIVATED, start2 ACTIVATING, end2 COMPLETED,
        bed COMPLETED, garden COMPLETING, garden COMPLETED, garden-end TAKEN, p COMPLETED]
    - records: {garden ACTIVATING: {flowScopeKey: $element:p}, weed ACTIVATING: {flowScopeKey: $element:bed}}

- rule: A cancellation ends a sub-process with a waiting join, after non-interrupting events have occurred.
  model: |
    start -> garden
    garden: subProcess
      start2 -> and -> mow -> and2
      and -> weed -> and2
      and -> and2
      pause: eventSubProcess
        noon: start duration=PT1H nonInterrupting
        noon -> eat
    slow: boundary on=garden duration=PT1H nonInterrupting
  steps:
    - create: p
    - clock: 1h
    - cancel: p
    - order: [p TERMINATING, garden TERMINATING, mow TERMINATED, garden TERMINATED, p TERMINATED]
    - order: [pause TERMINATING, eat TERMINATED, pause TERMINATED, garden TERMINATED]
    - count: {slow COMPLETED: 1, pause ACTIVATING: 1}
    - active: []

- rule: An interrupting event sub-process begins once, after all else in its scope has ended.
  model: &weather |
    start -> and -> mow -> and2
    and -> and2
    and -> xor -[= unknown]-> end
    mow: job in:blade==3
    pause: eventSubProcess
      noon: start signal=noon nonInterrupting
      noon -> eat
    wet: eventSubProcess in:roof==null
      rain: start message=rain key='="k"'
      rain -> hide
    dark: eventSubProcess
      dusk: start date='=now() + duration("PT9H")'
    broken: eventSubProcess
      stone: start error=stone
    called: eventSubProcess
      gong: start signal=gong
  steps:
    - {create: p, variables: {lawn: 1}}
    - signal: noon
    - publish: rain
    - order: [mow TERMINATED, wet ACTIVATING, wet ACTIVATED, rain ACTIVATING, rain ACTIVATED, rain COMPLETED]
    - order: [eat TERMINATED, pause TERMINATED, wet ACTIVATING]
    - records: {rain ACTIVATED: {flowScopeKey: $element:wet}, wet ACTIVATED: {bpmnElementType: EVENT_SUB_PROCESS}}
    - {activate: hide, answer: {jobs: [{variables: {exactly: {lawn: 1, roof: null}}}]}}
    - count: {TIMER CANCELED dusk: 1}
    - publish: rain
    - signal: noon
    - signal: gong
    - active: [p, wet, hide]
    - incidents: []
    - {set: wet, variables: {towel: 1}, local: true}
    - complete: hide
    - variables: {p: {lawn: 1}}
    - count: {wet ACTIVATED: 1, p COMPLETED: 1}

- rule: Timers, errors and signals interrupt a scope too, and close its message subscriptions.
  model: *weather
  steps:
    - create: p
    - clock: 9h
    - create: p
    - {throw: mow, errorCode: stone}
    - create: p
    - signal: gong
    - order: [mow TERMINATED, dark ACTIVATED, mow TERMINATED, broken ACTIVATED, mow TERMINATED, called ACTIVATED]
    - count: {p COMPLETED: 3, MESSAGE_SUBSCRIPTION DELETED: 3}

- rule: An interrupted sub-process keeps its boundary events, and continues by its outgoing flow.
  model: &nested |
    start -> garden -> rest
    garden: subProcess out:done==true
      start2 -> mow
      wet: eventSubProcess
        rain: start message=rain key='="k"'
        rain -> hide
    wave: boundary on=garden message=wave key='="k"' nonInterrupting
    leave: boundary on=garden message=leave key='="k"'
  steps:
    - create: p
    - publish: rain
    - publish: wave
    - complete: hide
    - order: [wet ACTIVATED, wave COMPLETED, wet COMPLETED, garden COMPLETED, rest ACTIVATED]
    - variables: {p: {done: true}}

- rule: A boundary event or a cancellation ends an interrupting event sub-process.
  model: *nested
  steps:
    - create: p
    - publish: rain
    - publish: leave
    - order: [hide TERMINATED, wet TERMINATED, garden TERMINATED, leave COMPLETED, p COMPLETED]
    - create: p
    - publish: rain
    - cancel: p
    - active: []

- rule: An event sub-process stops waiting when its scope completes.
  model: *nested
  steps:
    - create: p
    - complete: mow
    - count: {MESSAGE_SUBSCRIPTION DELETED rain: 1}

- rule: Non-interrupting event sub-processes repeat with their own variables, and keep their scope active.
  model: |
    start -> mow -> end
    pause: eventSubProcess in:snack==null
      hourly: start cycle=R/PT1H nonInterrupting
      hourly -> eat
    visit: eventSubProcess
      ring: start message=ring key='="k"' nonInterrupting
    news: eventSubProcess
      radio: start signal=radio nonInterrupting
  steps:
    - create: p
    - clock: 1h
    - publish: ring
    - signal: radio
    - complete: mow
    - clock: 1h
    - publish: ring
    - signal: radio
    - {complete: eat, variables: {snack: pear}}
    - active: [p, pause, eat]
    - {complete: eat, variables: {snack: plum}}
    - variables: {p: {}, pause#1: {snack: pear}, pause#2: {snack: plum}}
    - count: {visit COMPLETED: 2, news COMPLETED: 2, p COMPLETED: 1}

- rule: A boundary event in an event sub-process ends only its own activity.
  model: |
    start -> mow
    visit: eventSubProcess in:guest==2 out:guests==guest
      ring: start signal=ring nonInterrupting
      ring -> chat
      chat: subProcess
        start2 -> listen
      bye: boundary on=chat message=bye key='="k"'
  steps:
    - create: p
    - signal: ring
    - publish: bye
    - order: [listen TERMINATED, chat TERMINATED, bye COMPLETED, visit COMPLETED]
    - active: [p, mow]
    - variables: {p: {guests: 2}}

- rule: An interruption that coincides with other events of its scope completes the instance once.
  model: |
    start -> mow
    start -> nap -> xor -> rake
    nap: catch duration=PT1H
    slow: boundary on=mow duration=PT1H
    slow -> hurry
    dark: eventSubProcess
      dusk: start duration=PT1H1S
  steps:
    - create: p
    - clock: 2h
    - count: {dark COMPLETED: 1, p COMPLETED: 1}
    - active: []

- rule: A terminate end event completes its process, despite active tasks and waiting joins.
  model: |
    start -> and -> mow -> and2
    and -> and2
    and -> weed -> quit
    quit: end terminate
  steps:
    - create: p
    - complete: weed
    - order: [quit COMPLETED, mow TERMINATED, p COMPLETED]

- rule: A terminate end event completes a process in which only a join waits.
  model: |
    start -> and -> mow -> and2
    and -> and2
    stone: boundary on=mow error=stone
    stone -> quit
    quit: end terminate
  steps:
    - create: p
    - {throw: mow, errorCode: stone}
    - order: [quit COMPLETED, p COMPLETED]

- rule: A terminate end event completes only its own iteration or event sub-process.
  model: |
    start -> bed -> rest
    bed: subProcess each==[4,5] item=n collect==n into=done
      start2 -> water
      start2 -> weed -> quit
      quit: end terminate
    visit: eventSubProcess
      ring: start signal=ring nonInterrupting
      ring -> chat
      ring -> wave -> leave
      leave: end terminate
  steps:
    - create: p
    - signal: ring
    - complete: wave
    - complete: weed
    - order: [leave COMPLETED, chat TERMINATED, visit COMPLETED, quit COMPLETED, water TERMINATED, bed COMPLETED]
    - jobs: [water, weed]
    - complete: weed
    - active: [p, rest]
    - variables: {p: {done: [4, 5]}}

- rule: A terminate end event in a called process lets the caller continue with its variables.
  model: |
    p: process
      start -> hire -> rest
      hire: callActivity calls=help
    help: process
      start2 -> water
      start2 -> weed -> quit
      quit: end terminate
  steps:
    - create: p
    - {complete: weed, variables: {bags: 3}}
    - order: [quit COMPLETED, water TERMINATED, help COMPLETED, hire COMPLETED, rest ACTIVATED]
    - variables: {p: {bags: 3}}

- rule: A scope subscribes with the variables of its start event, even if a modification skips that event.
  model: |
    start: start out:wait==express listener:end=check
    start -> pack
    late: eventSubProcess
      overdue: start duration='=if wait then "PT1H" else "P7D"'
  steps:
    - {create: p, variables: {express: true}}
    - count: {TIMER CREATED: 0}
    - {modify: p, activateInstructions: [{elementId: pack}]}
    - complete: check
    - records: {TIMER CREATED: [{dueDate: $time:2031-01-06T01:00:00Z}]}

- rule: The completion of a sub-process does not repeat the variables of its non-interrupting boundary event.
  model: |
    start -> voyage
    voyage: subProcess
      start2 -> sail
    forecast: boundary on=voyage message=forecast key='="k"' nonInterrupting
  steps:
    - create: p
    - {publish: forecast, variables: {wind: 4}}
    - {set: p, variables: {wind: 7}}
    - complete: sail
    - variables: {p: {wind: 7}}
    - records:
        sail ACTIVATING: {elementInstancePath: [[$element:p, $element:voyage, $element:sail]],
          processDefinitionPath: [$definition:p], callingElementPath: []}
