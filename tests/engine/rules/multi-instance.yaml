- rule: Parallel instances get their item and number, and their results are collected in the order of the items.
  model: &exam |
    start -> grade -> end
    grade: job each==class.pupils item=pupil collect==mark into=marks
    bell: boundary on=grade message=bell key='="k"'
    hint: boundary on=grade message=hint key='="k"' nonInterrupting
  steps:
    - &three {create: p, variables: &class {class: {pupils: [ada, null, {seat: 3}]}}}
    - variables:
        grade#2: {pupil: ada, loopCounter: 1, mark: null}
        grade#3: {pupil: null, loopCounter: 2, mark: null}
        grade#4: {pupil: {seat: 3}, loopCounter: 3, mark: null}
    - {complete: grade#3, variables: {mark: 6}}
    - publish: hint
    - {complete: grade, variables: {mark: 4}}
    - {complete: grade, variables: {mark: 5}}
    - records:
        VARIABLE * marks: [{value: '[null,null,null]', scopeKey: $element:grade#1}, {value: '[null,null,6]'},
          {value: '[4,null,6]'}, {value: '[4,5,6]'}, {value: '[4,5,6]', scopeKey: $element:p}]
        grade ACTIVATED: [&body {bpmnElementType: MULTI_INSTANCE_BODY}, &inner {bpmnElementType: SERVICE_TASK},
          *inner, *inner]
        grade COMPLETED: [*inner, *inner, *inner, *body]
    - variables: {p: {<<: *class, marks: [4, 5, 6]}}
    - count: {grade-end TAKEN: 1, hint COMPLETED: 1, MESSAGE_SUBSCRIPTION DELETED hint: 1, p COMPLETED: 1}

- rule: An interruption ends the instances and then the body, and discards the results.
  model: *exam
  steps:
    - *three
    - {complete: grade, variables: {mark: 4}}
    - publish: bell
    - records: {grade TERMINATING: [*body, *inner, *inner], grade TERMINATED: [*inner, *inner, *body]}
    - count: {JOB CANCELED: 2, bell COMPLETED: 1, MESSAGE_SUBSCRIPTION DELETED bell: 0, p COMPLETED: 1}
    - variables: {p: *class}

- rule: An empty collection skips the activity, with an empty result.
  model: *exam
  steps:
    - {create: p, variables: {class: {pupils: []}, marks: [1]}}
    - records: {grade ACTIVATED: [*body], grade COMPLETED: [*body]}
    - variables: {p: {class: {pupils: []}, marks: []}}

- rule: An output collection that is too short or no list is an incident.
  model: *exam
  steps:
    - *three
    - {complete: grade#2, variables: {mark: 4, marks: [0]}}
    - {complete: grade#1, variables: {mark: 5, marks: lost}}
    - incidents: [grade EXTRACT_VALUE_ERROR, grade EXTRACT_VALUE_ERROR]

- rule: The incident of an invalid output collection names the body as the scope of variables.
  model: *exam
  steps:
    - *three
    - {complete: grade, variables: {marks: lost}}
    - records: {INCIDENT CREATED: {variableScopeKey: $element:grade#1}}

- rule: Sequential instances run one by one, and a cancellation starts no more.
  model: &oral |
    start -> ask
    ask: job each==pupils item=pupil collect==pupil into=asked sequential
  steps:
    - {create: p, variables: {pupils: [ada, bo, cy]}}
    - jobs: [ask]
    - complete: ask
    - variables: {ask: {pupil: bo, loopCounter: 2}}
    - cancel: p
    - count: {JOB CREATED: 2, JOB CANCELED: 1, VARIABLE UPDATED pupil: 0, p TERMINATED: 1}

- rule: The input collection is evaluated once, so that later changes have no effect.
  model: *oral
  steps:
    - {create: p, variables: {pupils: [ada, bo, cy]}}
    - {complete: ask, variables: {pupils: [di, ed, flo, gus]}}
    - {complete: ask, variables: {pupils: null}}
    - complete: ask
    - variables: {p: {pupils: null, asked: [ada, bo, cy]}}

- rule: The evaluated input collection has no record.
  differs: Zeebe writes MULTI_INSTANCE INPUT_COLLECTION_EVALUATED (source only), another copy of the list.
  model: *oral
  steps:
    - {create: p, variables: {pupils: [ada]}}
    - count: {MULTI_INSTANCE INPUT_COLLECTION_EVALUATED: 0}

- rule: The output collection may replace the input collection.
  model: |
    start -> lift -> again
    lift: task each==marks item=mark collect='=mark + 1' into=marks sequential
    again: task each==marks item=mark collect='=mark * 2' into=marks
  steps:
    - {create: p, variables: {marks: [3, 4]}}
    - variables: {p: {marks: [8, 10]}}

- rule: Only the variable that is the output element, or begins its path, is made local.
  model: |
    start -> read -> add -> count
    read: job each==[0] collect==sheet.top.mark into=a
    add: job each==[0] collect='=bonus + loopCounter' into=b
    count: task each==[0,0] collect==loopCounter into=c
  steps:
    - create: p
    - variables: {read: {sheet: null, loopCounter: 1}}
    - {complete: read, variables: {sheet: {top: {mark: 4}}}}
    - {complete: add, variables: {bonus: 7}}
    - variables: {p: {a: [4], b: [8], c: [1, 2], bonus: 7}}

- rule: Mappings apply to each instance, whose outputs stay local if they change one of its variables.
  model: |
    start -> grade
    grade: job each==[7,8] item=n collect==mark into=marks in:a='=n + loopCounter' out:mark==a out:last==n out:raw==raw
  steps:
    - create: p
    - {complete: grade, variables: {mark: 0, raw: 1}}
    - variables: {p: {last: 7, raw: 1}}
    - {complete: grade, variables: {raw: 2}}
    - variables: {p: {last: 8, raw: 2, marks: [8, 10]}}

- rule: A true completion condition cancels the other instances, and keeps the results so far.
  model: |
    start -> grade -> end
    grade: job each==[7,8,9] item=n collect==n into=marks until='=n = 8 and marks[2] = 8'
  steps:
    - create: p
    - complete: grade
    - complete: grade
    - order: [grade TERMINATED, grade COMPLETING, grade COMPLETED, p COMPLETED]
    - variables: {p: {marks: [7, 8, null]}}

- rule: A completion condition that is never true, or only at the end, completes the body once.
  model: |
    start -> a -> b -> c -> end
    a: task each==[1,2] until==false
    b: task each==[1,2] until='=loopCounter = 2'
    c: task each==[1,2] until='=loopCounter = 2' sequential
  steps:
    - create: p
    - count: {a COMPLETED: 3, b COMPLETED: 3, c COMPLETED: 3, end COMPLETED: 1}

- rule: The completion condition counts the instances created so far, with the current one as completed.
  model: |
    start -> a -> b -> end
    a: job each==[1,2,3,4] until='=[numberOfInstances, numberOfActiveInstances, numberOfCompletedInstances] = [4,2,2]'
    b: job each==[1,2,3,4] sequential until='=[numberOfInstances, numberOfActiveInstances] = [2,0]'
  steps:
    - {create: p, variables: {numberOfInstances: 99}}
    - complete: a
    - complete: a
    - complete: b
    - complete: b
    - count: {a TERMINATED: 2, JOB CREATED b: 2, p COMPLETED: 1}

- rule: The completion condition counts the terminated instances.
  model: |
    start -> grade
    grade: job each==[1,2,3] until='=numberOfTerminatedInstances = 1'
  steps:
    - create: p
    - {modify: p, terminateInstructions: [{elementInstanceKey: $element:grade}]}
    - complete: grade
    - count: {p COMPLETED: 1}

- rule: Each instance of a sub-process has its own events.
  model: &desks |
    start -> desk
    desk: subProcess each==[{id:7},{id:8}] item=pupil
      start2 -> handIn -> dry
      handIn: catch message=handIn key==pupil.id
      dry: catch duration=PT1M
      sick: eventSubProcess
        cough: start message=cough key==pupil.id
        cough -> nurse
  steps:
    - create: p
    - records: {start2 ACTIVATED: [{flowScopeKey: $element:desk#2}, {flowScopeKey: $element:desk#3}]}
    - {publish: cough, correlationKey: '8'}
    - {publish: handIn, correlationKey: '7'}
    - active: [p, desk, desk, desk, dry, sick, nurse]
    - clock: 1m
    - complete: nurse
    - count: {p COMPLETED: 1}

- rule: A cancellation ends each instance of a sub-process from the inside.
  model: *desks
  steps:
    - create: p
    - {publish: cough, correlationKey: '8'}
    - cancel: p
    - order: [p TERMINATING, handIn TERMINATED, desk TERMINATED, nurse TERMINATED, sick TERMINATED, desk TERMINATED,
        desk TERMINATED, p TERMINATED]

- rule: Each instance of a receive task has its own subscription and result.
  model: |
    start -> handIn
    handIn: receiveTask message=handIn key==seat each==[7,8] item=seat collect==pages into=all
  steps:
    - create: p
    - records:
        MESSAGE_SUBSCRIPTION CREATED: [{correlationKey: '7', elementInstanceKey: $element:handIn#2},
          {correlationKey: '8', elementInstanceKey: $element:handIn#3}]
    - {publish: handIn, correlationKey: '8', variables: {pages: 2}}
    - {publish: handIn, correlationKey: '7', variables: {pages: 5}}
    - variables: {p: {all: [5, 2]}}
    - create: p
    - cancel: p
    - count: {MESSAGE_SUBSCRIPTION DELETED: 2}

- rule: Each instance of a call activity has its own called instance, whose mapped output is collected.
  model: |
    p: process
      start -> send
      send: callActivity calls=review each==[7,8] collect==mark into=marks out:mark==score
    review: process
      start2 -> grade
  steps:
    - create: p
    - records:
        review ACTIVATED: [{parentElementInstanceKey: $element:send#2}, {parentElementInstanceKey: $element:send#3}]
    - {complete: grade, variables: {score: 4}}
    - {complete: grade, variables: {score: 5}}
    - variables: {p: {marks: [4, 5]}}
    - create: p
    - cancel: p
    - count: {review TERMINATED: 2, send TERMINATED: 3, p TERMINATED: 1}

- rule: Nested loops keep their counters apart, and the inner collection can be the outer output element.
  model: |
    start -> row
    row: subProcess each==[10,20] item=base collect==seats into=rows
      start2 -> seat
      seat: scriptTask each==[0,0] collect==n into=seats script.expression==base+loopCounter script.resultVariable=n
  steps:
    - create: p
    - variables: {p: {rows: [[11, 12], [21, 22]]}}

- rule: The outputs of a call activity are applied once, before the completion condition.
  model: |
    p: process
      start -> send
      send: callActivity each==[1,2,3] sequential out:sum==sum+score until='=sum > 5'
        <zeebe:calledElement processId="review" propagateAllParentVariables="false"/>
    review: process
      start2: start out:score==4
  steps:
    - {create: p, variables: {sum: 0}}
    - count: {review COMPLETED: 2, p COMPLETED: 1}
    - variables: {p: {sum: 8}}

- rule: Without an output element, the result of the last instance overwrites the others.
  model: |
    start -> bid
    bid: job each==[1,2] item=lot
  steps:
    - create: p
    - {complete: bid#2, variables: {price: 20}}
    - {complete: bid#1, variables: {price: 10}}
    - variables: {p: {price: 10}}

- rule: An inner loop begins with a new counter and a new output collection in each outer instance.
  model: |
    start -> day
    day: subProcess each==[7,8] sequential
      start2 -> bid
      bid: scriptTask each==[5,6] sequential collect==round into=rounds out:round==loopCounter
        <zeebe:script expression="=0" resultVariable="price"/>
  steps:
    - create: p
    - records: {VARIABLE UPDATED rounds: [&half {value: '[1,null]'}, &full {value: '[1,2]'}, *half, *full]}
    - variables: {p: {rounds: [1, 2]}}

- rule: An end listener can supply an output element that is still null.
  differs: Zeebe collects null (source only). In Skep, the result is not lost.
  model: |
    start -> weigh
    weigh: job listener:end=read each==[1] collect==weight into=weights
  steps:
    - create: p
    - complete: weigh
    - {complete: read, variables: {weight: 7}}
    - variables: {p: {weights: [7]}}

- rule: Nested parallel sub-processes in which nothing waits run every iteration.
  model: |
    start -> row
    row: subProcess 'each==for r in 1..9 return for s in 1..7 return s' item=seats
      start2 -> seat
      seat: subProcess each==seats
        start3 -> xor1 -> end
  steps:
    - create: p
    - count: {end COMPLETED: 63, p COMPLETED: 1}
