- rule: An activated element joins the existing scope and runs beside the others.
  model: &kitchen |
    start -> greet -> kitchen -> serve
    kitchen: subProcess
      start2 -> chop -> fry
  steps:
    - create: p
    - complete: greet
    - {modify: p, activateInstructions: [{elementId: fry}, {elementId: serve}]}
    - records:
        fry ACTIVATED: {flowScopeKey: $element:kitchen, parentProcessInstanceKey: -1, version: 1}
        serve ACTIVATED: {flowScopeKey: $element:p}
        PROCESS_INSTANCE_MODIFICATION MODIFIED: {key: $element:p, processInstanceKey: $element:p}
    - complete: fry
    - complete: chop
    - complete: fry
    - complete: serve
    - complete: serve
    - count: {p COMPLETED: 1}

- rule: Missing scopes are created once, without start events, mappings or listeners, and interrupt nothing.
  model: |
    start -> greet -> kitchen
    kitchen: subProcess in:heat==9 listener:start=light
      start2 -> chop -> fry
      fire: eventSubProcess
        alarm: start message=alarm key='="k"'
        alarm -> spray
  steps:
    - create: p
    - {modify: p, activateInstructions: [{elementId: spray}, {elementId: chop}, {elementId: fry}]}
    - active: [p, greet, kitchen, fire, spray, chop, fry]
    - variables: {kitchen: {}}
    - complete: spray
    - active: [p, greet, kitchen, chop, fry]
    - publish: alarm
    - active: [p, greet, kitchen, fire, spray]

- rule: Variables are set in the named scopes, in order, before these subscribe to events.
  model: &events |
    start -> greet -> kitchen
    kitchen: subProcess
      start2 -> chop -> fry
      fry: job in:double==oil*2
      fire: eventSubProcess
        alarm: start message=alarm key==stove
    left: boundary on=kitchen message=left key==table
    left -> end
  steps:
    - {create: p, variables: {oil: 0}}
    - modify: p
      activateInstructions:
        - elementId: fry
          variableInstructions:
            - {variables: {table: t1, guests: 1}}
            - {scopeId: kitchen, variables: {stove: s1}}
            - {scopeId: fry, variables: {oil: 2}}
        - elementId: chop
          variableInstructions: [{scopeId: p, variables: {guests: 2}}, {scopeId: kitchen, variables: {oil: 1}}]
    - variables: {p: {oil: 0, table: t1, guests: 2}, kitchen: {stove: s1, oil: 1}, fry: {oil: 2, double: 4}}
    - order: [VARIABLE CREATED table, kitchen ACTIVATING, fry ACTIVATING]
    - records:
        MESSAGE_SUBSCRIPTION CREATED alarm: {correlationKey: s1, elementInstanceKey: $element:kitchen}
        MESSAGE_SUBSCRIPTION CREATED left: {correlationKey: t1}

- rule: A modification whose new scope cannot subscribe has no effect.
  model: *events
  steps:
    - create: p
    - {modify: p, activateInstructions: [{elementId: fry, variableInstructions: [{variables: {oil: 1}}]}], status: 400}
    - active: [p, greet]
    - variables: {p: {}}

- rule: An ancestor selects one of several scopes, and an outer ancestor gets a new scope.
  model: *kitchen
  steps:
    - create: p
    - complete: greet
    - &another {modify: p, activateInstructions: [{elementId: fry, ancestorElementInstanceKey: $element:p}]}
    - *another
    - count: {kitchen ACTIVATED: 3}
    - {modify: p, activateInstructions: [{elementId: chop}], status: 400}
    - {modify: p, activateInstructions: [{elementId: chop, ancestorElementInstanceKey: $element:kitchen#2}]}
    - records: {chop ACTIVATED: {flowScopeKey: $element:kitchen#2}}

- rule: A sub-process and an element inside it get separate scopes, also in an interrupted instance.
  model: &interrupted |
    start -> greet -> kitchen -> serve
    kitchen: subProcess
      start2 -> chop
    fire: eventSubProcess
      alarm: start signal=alarm
      alarm -> spray
  steps:
    - create: p
    - signal: alarm
    - {modify: p, activateInstructions: [{elementId: chop}, {elementId: kitchen}]}
    - active: [p, fire, spray, kitchen, kitchen, chop, chop]
    - complete: spray
    - complete: chop
    - jobs: [chop, serve]

- rule: An activated parallel gateway fires at once and leaves waiting tokens alone.
  model: &join |
    start -> and -> chop -> and2 -> serve
    and -> boil -> and2
  steps:
    - create: p
    - complete: chop
    - {modify: p, activateInstructions: [{elementId: and2}]}
    - jobs: [boil, serve]
    - complete: boil
    - jobs: [serve, serve]
    - {modify: p, activateInstructions: [{elementId: and}]}
    - jobs: [serve, serve, chop, boil]

- rule: A scope with a token at a join outlives its last terminated element.
  model: *join
  steps:
    - create: p
    - complete: chop
    - {modify: p, terminateInstructions: [{elementId: boil}]}
    - active: [p]

- rule: A terminated element loses its job, incident and subscriptions, and the others complete the instance.
  model: |
    start -> and -> chop
    and -> boil
    and -> fry
    fry: job job==missing
    late: boundary on=chop duration=PT1H
    left: boundary on=chop message=left key='="k"'
    hot: boundary on=chop condition==heat>9
    late -> end
    left -> end
    hot -> end
  steps:
    - create: p
    - {fail: chop, retries: 0}
    - {modify: p, terminateInstructions: [{elementInstanceKey: $element:chop}, {elementInstanceKey: $element:fry}]}
    - incidents: []
    - count: {JOB CANCELED: 1, TIMER CANCELED: 1, MESSAGE_SUBSCRIPTION DELETED: 1, CONDITIONAL_SUBSCRIPTION DELETED: 1}
    - complete: boil
    - count: {p COMPLETED: 1}

- rule: Scopes that a termination empties are terminated too.
  model: *events
  steps:
    - {create: p, variables: {stove: s1, table: t1}}
    - complete: greet
    - &endChop {modify: p, terminateInstructions: [{elementInstanceKey: $element:chop}]}
    - order: [chop TERMINATED, kitchen TERMINATED, p TERMINATED]
    - count: {MESSAGE_SUBSCRIPTION DELETED: 2, kitchen COMPLETING: 0}

- rule: An emptied scope begins to terminate after its element has ended.
  model: *kitchen
  steps:
    - create: p
    - complete: greet
    - *endChop
    - order: [chop TERMINATED, kitchen TERMINATING, kitchen TERMINATED, p TERMINATING]

- rule: Terminating an interrupting event sub-process terminates the instance.
  model: *interrupted
  steps:
    - create: p
    - signal: alarm
    - {modify: p, terminateInstructions: [{elementId: fire}]}
    - order: [fire TERMINATING, spray TERMINATED, fire TERMINATED, p TERMINATED]

- rule: A move out of an interrupting event sub-process resumes the normal flow.
  model: *interrupted
  steps:
    - create: p
    - signal: alarm
    - {modify: p, terminateInstructions: [{elementId: spray}], activateInstructions: [{elementId: chop}]}
    - complete: chop
    - active: [p, serve]

- rule: A called instance is terminated through its call activity only.
  model: &call
    child.bpmn: "child: process\n  start -> chop -> fry"
    parent.bpmn: "start -> cook -> serve\ncook: callActivity calls=child out:dish==assert(dish,false)"
  steps:
    - create: p
    - {modify: child, terminateInstructions: [{elementInstanceKey: $element:chop}], status: 400}
    - {modify: p, terminateInstructions: [{elementInstanceKey: $element:chop}], status: 400}
    - {modify: p, terminateInstructions: [{elementId: cook}]}
    - order: [cook TERMINATING, child TERMINATING, chop TERMINATED, child TERMINATED, cook TERMINATED, p TERMINATED]

- rule: A called instance can be modified, and a call activity with a failed output can be skipped.
  model: *call
  steps:
    - create: p
    - {modify: child, terminateInstructions: [{elementId: chop}], activateInstructions: [{elementId: fry}]}
    - records:
        fry ACTIVATING: {rootProcessInstanceKey: $element:p, processDefinitionPath: [$definition:p, $definition:child]}
    - complete: fry
    - {modify: p, terminateInstructions: [{elementId: cook}], activateInstructions: [{elementId: serve}]}
    - incidents: []
    - active: [p, serve]

- rule: A multi-instance body is terminated with its iterations, even if they are named too.
  model: &courses |
    start -> greet -> course -> serve
    course: subProcess each==[1,2]
      start2 -> prepare -> fry
      prepare: subProcess
        start3 -> chop -> salt
  steps:
    - create: p
    - complete: greet
    - modify: p
      terminateInstructions: [{elementInstanceKey: $element:course#1}, {elementInstanceKey: $element:course#2}]
    - count: {course TERMINATED: 3, chop TERMINATED: 2, p TERMINATED: 1}

- rule: Terminating the iteration of a sequential activity starts no further one.
  model: "start -> chop -> serve\nchop: job each==[1,2] sequential"
  steps:
    - create: p
    - *endChop
    - count: {JOB CREATED: 1, p TERMINATED: 1}

- rule: A parallel activity completes with its other iterations after one is terminated.
  model: "start -> chop -> serve\nchop: job each==[1,2] item=leek collect==leek into=leeks"
  steps:
    - create: p
    - *endChop
    - complete: chop
    - active: [p, serve]
    - variables: {p: {leeks: [1, null]}}

- rule: An activation creates no iteration, but can enter an existing one.
  model: *courses
  steps:
    - create: p
    - {modify: p, activateInstructions: [{elementId: fry}], status: 400}
    - complete: greet
    - {modify: p, activateInstructions: [{elementId: fry, ancestorElementInstanceKey: $element:p}], status: 400}
    - {modify: p, activateInstructions: [{elementId: fry, ancestorElementInstanceKey: $element:course#1}], status: 400}
    - {modify: p, activateInstructions: [{elementId: salt, ancestorElementInstanceKey: $element:prepare#2}]}
    - records: {salt ACTIVATED: [{flowScopeKey: $element:prepare#2}]}

- rule: A move by id moves every instance, within its parent or the innermost common scope.
  model: *courses
  steps:
    - create: p
    - complete: greet
    - modify: p
      moveInstructions:
        - sourceElementInstruction: &chop {sourceType: byId, sourceElementId: chop}
          targetElementId: salt
          ancestorScopeInstruction: {ancestorScopeType: sourceParent}
          variableInstructions: [{scopeId: salt, variables: {grams: 3}}]
    - records: {salt ACTIVATED: [{flowScopeKey: $element:prepare#1}, {flowScopeKey: $element:prepare#2}]}
    - variables: {salt#1: {grams: 3}, salt#2: {grams: 3}}
    - modify: p
      moveInstructions:
        - sourceElementInstruction: {sourceType: byId, sourceElementId: salt}
          targetElementId: fry
          ancestorScopeInstruction: {ancestorScopeType: inferred}
    - records: {fry ACTIVATED: [{flowScopeKey: $element:course#2}, {flowScopeKey: $element:course#3}]}
    - active: [p, course, course, course, fry, fry]

- rule: A moved multi-instance activity becomes one token, and its contents are not moved.
  model: *courses
  steps:
    - create: p
    - complete: greet
    - modify: p
      moveInstructions:
        - {sourceElementInstruction: {sourceType: byId, sourceElementId: course}, targetElementId: serve}
        - {sourceElementInstruction: *chop, targetElementId: greet}
    - active: [p, serve]

- rule: A move of an inactive element does nothing, and a source occurs only once.
  model: *kitchen
  steps:
    - create: p
    - {modify: p, moveInstructions: [&chopToFry {sourceElementInstruction: *chop, targetElementId: fry}]}
    - {modify: p, moveInstructions: [*chopToFry, *chopToFry], status: 400}
    - active: [p, greet]

- rule: An id to move or terminate that the model lacks is refused.
  differs: Zeebe ignores it (source only), so a mistyped id goes unnoticed.
  model: start -> greet -> fry
  steps:
    - create: p
    - {modify: p, moveInstructions: [*chopToFry], status: 400}
    - {modify: p, terminateInstructions: [{elementId: boil}], status: 400}
    - active: [p, greet]

- rule: A move in an ad-hoc sub-process stays in its inner instance, unless the sub-process is the ancestor.
  model: &adHoc |
    start -> cook -> serve
    cook: adHocSubProcess adHoc.activeElementsCollection='=["chop"]' each==[1]
      chop
      fry
  steps:
    - create: p
    - {modify: p, moveInstructions: [{<<: *chopToFry, ancestorScopeInstruction: {ancestorScopeType: inferred}}]}
    - records: {fry ACTIVATED: {flowScopeKey: $element:chop@flowScopeKey}}
    - modify: p
      moveInstructions:
        - sourceElementInstruction: {sourceType: byKey, sourceElementInstanceKey: $element:fry}
          targetElementId: chop
          ancestorScopeInstruction: {ancestorScopeType: direct, ancestorElementInstanceKey: $element:cook}
    - count: {cook#innerInstance ACTIVATED: 2, cook#innerInstance TERMINATED: 1}
    - complete: chop
    - active: [p, serve]

- rule: Without an ancestor, a move in an ad-hoc sub-process stays in the only inner instance.
  model: *adHoc
  steps:
    - create: p
    - {modify: p, moveInstructions: [*chopToFry]}
    - records: {fry ACTIVATED: {flowScopeKey: $element:chop@flowScopeKey}}

- rule: Unknown elements, foreign scopes and scopes that end are rejected.
  model: *kitchen
  steps:
    - create: p
    - create: p
    - {modify: $definition:p, activateInstructions: [{elementId: fry}], status: 404}
    - {modify: p, activateInstructions: [{elementId: fry}, {elementId: bake}], status: 400}
    - {modify: p, terminateInstructions: [{elementInstanceKey: $definition:p}], status: 400}
    - {modify: p, activateInstructions: [{elementId: fry, ancestorElementInstanceKey: $element:p#1}], status: 400}
    - {modify: p, activateInstructions: [{elementId: fry, ancestorElementInstanceKey: $element:greet}], status: 400}
    - {modify: p, activateInstructions: [{elementId: fry, ancestorElementInstanceKey: $element:start}], status: 400}
    - modify: p
      activateInstructions: [{elementId: fry, variableInstructions: [{scopeId: bake, variables: {oil: 1}}]}]
      status: 400
    - modify: p
      activateInstructions: [{elementId: fry, variableInstructions: [{scopeId: greet, variables: {oil: 1}}]}]
      status: 400
    - modify: p
      activateInstructions: [{elementId: fry}]
      terminateInstructions: [{elementInstanceKey: $element:p}]
      status: 400
    - active: [p, p, greet, greet]

- rule: Start events, flows, boundary events and the events of a gateway cannot be activated.
  model: |
    start -> greet -> race -> bell
    race -> late
    race: eventBasedGateway
    bell: catch signal=bell
    late: catch duration=PT1H
    left: boundary on=greet signal=left
    left -> end
  steps:
    - create: p
    - {modify: p, activateInstructions: [{elementId: start}], status: 400}
    - {modify: p, activateInstructions: [{elementId: greet-race}], status: 400}
    - {modify: p, activateInstructions: [{elementId: left}], status: 400}
    - {modify: p, activateInstructions: [{elementId: late}], status: 400}

- rule: A scope that is still activating is no ancestor.
  model: "start -> kitchen\nkitchen: subProcess in:heat==assert(heat,false)\n  start2 -> fry"
  steps:
    - create: p
    - {modify: p, activateInstructions: [{elementId: fry, ancestorElementInstanceKey: $element:kitchen}], status: 400}

- rule: A modification skips canceling task listeners, but runs the cancel listener of an emptied instance.
  model: |
    p: process listener:cancel=apologize
      start -> taste
      taste: user taskListener:canceling=notify
  steps:
    - create: p
    - {modify: p, terminateInstructions: [{elementId: taste}]}
    - jobs: [apologize]
    - count: {USER_TASK CANCELED: 1}
    - complete: apologize
    - active: []

- rule: A modification ends a cancelled instance that waits for a failed canceling listener.
  model: &listened |
    start -> taste
    taste: user taskListener:canceling=notify
    left: boundary on=taste signal=left
    left -> clear
  steps:
    - create: p
    - cancel: p
    - {fail: notify, retries: 0}
    - &endTaste {modify: p, terminateInstructions: [{elementInstanceKey: $element:taste}]}
    - active: []
    - incidents: []
    - count: {USER_TASK CANCELED: 1, JOB CANCELED: 1, taste TERMINATING: 1}

- rule: A modification ends an interrupted task that waits for a failed listener, without its boundary event.
  model: *listened
  steps:
    - create: p
    - signal: left
    - {fail: notify, retries: 0}
    - *endTaste
    - active: []
    - incidents: []
    - count: {left ACTIVATING: 0}

- rule: An element that is moved to an end event completes the instance.
  model: start -> chop -> fry -> end
  steps:
    - create: p
    - {modify: p, terminateInstructions: [{elementId: chop}], activateInstructions: [{elementId: end}]}
    - count: {chop TERMINATED: 1, p COMPLETED: 1}

- rule: The instance completes after a move from deeply nested scopes to an end event.
  model: &deep |
    start -> kitchen -> close -> end
    close: throw signal=closed
    heard: boundary on=kitchen signal=closed
    heard -> clear
    kitchen: subProcess
      start2 -> prepare
      prepare: subProcess
        start3 -> chop
  steps:
    - create: p
    - {modify: p, terminateInstructions: [{elementId: chop}], activateInstructions: [{elementId: end}]}
    - count: {kitchen TERMINATED: 1, p COMPLETED: 1}

- rule: A terminated element does not catch what the activated one throws.
  model: *deep
  steps:
    - create: p
    - {modify: p, terminateInstructions: [{elementId: chop}], activateInstructions: [{elementId: close}]}
    - count: {heard ACTIVATING: 0, p COMPLETED: 1}

- rule: A move to an inclusive join does not wait for the element that it terminates.
  model: |
    start -> and -> kitchen -> plate -> or -> serve
    and -> or
    plate: task
    kitchen: subProcess
      start2 -> prepare
      prepare: subProcess
        start3 -> chop
  steps:
    - create: p
    - {modify: p, terminateInstructions: [{elementId: chop}], activateInstructions: [{elementId: plate}]}
    - active: [p, serve]

- rule: The variables of a move trigger no conditional event of the element that it terminates.
  model: "start -> chop -> fry\nhot -> spray\nhot: boundary on=chop condition==heat>9"
  steps:
    - create: p
    - {modify: p, moveInstructions: [{<<: *chopToFry, variableInstructions: [{variables: {heat: 10}}]}]}
    - active: [p, fry]

- rule: A receive task that is restarted by a move gets the next message.
  model: "start -> wait -> serve\nwait: receiveTask message=ready key='=\"k\"'"
  steps:
    - create: p
    - {modify: p, terminateInstructions: [{elementId: wait}], activateInstructions: [{elementId: wait}]}
    - publish: ready
    - active: [p, serve]

- rule: Each token that is moved out of an iteration becomes a token of its own, after the emptied scopes end.
  model: &garden |
    start -> garden -> rest
    garden: subProcess
      start2 -> bed -> sweep
      bed: subProcess each==[1,2]
        start3 -> and -> dig -> sow
        and -> weed
  steps:
    - create: p
    - modify: p
      moveInstructions:
        - {sourceElementInstruction: &dig {sourceType: byId, sourceElementId: dig}, targetElementId: rest}
        - {sourceElementInstruction: {sourceType: byId, sourceElementId: weed}, targetElementId: rest}
    - active: [p, rest, rest, rest, rest]
    - count: {sweep ACTIVATING: 0}

- rule: The target of a move is activated while the sub-process that it leaves terminates.
  differs: Zeebe ends the whole sub-process first. Skep does so in steps, so that it may have any size.
  model: *garden
  steps:
    - create: p
    - modify: p
      moveInstructions:
        - {sourceElementInstruction: {sourceType: byId, sourceElementId: garden}, targetElementId: rest}
    - order: [garden TERMINATING, rest ACTIVATED, dig TERMINATED, bed TERMINATED, garden TERMINATED]

- rule: A move by key takes one token, to its own iteration or to a named one.
  model: *garden
  steps:
    - create: p
    - modify: p
      moveInstructions:
        - sourceElementInstruction: &one {sourceType: byKey, sourceElementInstanceKey: $element:dig#1}
          targetElementId: sow
          ancestorScopeInstruction: {ancestorScopeType: direct, ancestorElementInstanceKey: $element:bed#3}
        - sourceElementInstruction: {sourceType: byKey, sourceElementInstanceKey: $element:weed#1}
          targetElementId: sow
          ancestorScopeInstruction: {ancestorScopeType: sourceParent}
        - sourceElementInstruction: {sourceType: byKey, sourceElementInstanceKey: $element:weed#2}
          targetElementId: sweep
          ancestorScopeInstruction: &inferred {ancestorScopeType: inferred}
    - active: [p, garden, bed, bed, bed, dig, sow, sow, sweep]
    - records: {sow ACTIVATED: [{flowScopeKey: $element:bed#3}, {flowScopeKey: $element:bed#2}]}

- rule: The source of a move belongs to the instance, and no instruction is blank or names its element twice.
  model: *garden
  steps:
    - create: p
    - create: p
    - &foreign {modify: p, moveInstructions: [{sourceElementInstruction: *one, targetElementId: rest}], status: 400}
    - cancel: p#1
    - *foreign
    - {modify: p, moveInstructions: [{sourceElementInstruction: *dig, targetElementId: " "}], status: 400}
    - modify: p
      moveInstructions: [{sourceElementInstruction: {sourceType: byId, sourceElementId: " "}, targetElementId: rest}]
      status: 400
    - {modify: p, terminateInstructions: [{elementId: " "}], status: 400}
    - {modify: p, terminateInstructions: [{}], status: 400}
    - {modify: p, terminateInstructions: [{elementId: dig, elementInstanceKey: $element:weed}], status: 400}

- rule: A scope is replaced by a new one only if the activation names an outer ancestor.
  model: *garden
  steps:
    - create: p
    - modify: p
      terminateInstructions: &whole [{elementId: garden}]
      activateInstructions: [{elementId: sweep}, {elementId: rest}]
      status: 400
    - modify: p
      terminateInstructions: *whole
      activateInstructions: [{elementId: sweep, ancestorElementInstanceKey: $element:garden}]
      status: 400
    - modify: p
      terminateInstructions: *whole
      activateInstructions: [{elementId: sweep, ancestorElementInstanceKey: $element:p}]
    - active: [p, garden, sweep]
    - records: {sweep ACTIVATING: {elementInstancePath: [[$element:p, $element:garden#2, $element:sweep]]}}

- rule: A repeated activation gives several bodies, and a move makes one token of each.
  model: &rows "start -> dig -> rest\ndig: job each==[1,2]"
  steps:
    - create: p
    - {modify: p, activateInstructions: [{elementId: dig}, {elementId: dig}]}
    - count: {JOB CREATED dig: 6}
    - {modify: p, moveInstructions: [{sourceElementInstruction: *dig, targetElementId: rest}]}
    - active: [p, rest, rest, rest]

- rule: The iterations that a modification terminates end one after the other.
  differs: In Zeebe all begin to terminate first. Skep ends them in steps, so that there may be any number.
  model: *rows
  steps:
    - create: p
    - {modify: p, terminateInstructions: [{elementId: dig}]}
    - order: [dig TERMINATING, dig TERMINATING, dig TERMINATED, dig TERMINATING, dig TERMINATED, dig TERMINATED]

- rule: Tokens of a repeated ad-hoc sub-process move within their inner instances, and end when it is moved.
  model: |
    start -> chores -> rest
    chores: adHocSubProcess each==[1,2] adHoc.activeElementsCollection='=["dig"]'
      dig
      sow
  steps:
    - create: p
    - modify: p
      moveInstructions: [{sourceElementInstruction: *dig, targetElementId: sow, ancestorScopeInstruction: *inferred}]
    - records:
        sow ACTIVATED: [{flowScopeKey: $element:dig#1@flowScopeKey}, {flowScopeKey: $element:dig#2@flowScopeKey}]
    - modify: p
      moveInstructions:
        - {sourceElementInstruction: {sourceType: byId, sourceElementId: chores}, targetElementId: rest}
    - active: [p, rest]

- rule: A move closes the conditions of its source and opens those of its targets.
  model: |
    start -> dig -> sow -> wet -> rest
    mud: boundary on=dig condition==rain
    flood: boundary on=sow condition==rain
    wet: catch condition==rain
    mud -> wash
    flood -> drain
  steps:
    - create: p
    - modify: p
      moveInstructions: [{sourceElementInstruction: *dig, targetElementId: sow}]
      activateInstructions: [{elementId: wet}]
    - count: {CONDITIONAL_SUBSCRIPTION DELETED mud: 1}
    - {set: p, variables: {rain: true}}
    - jobs: [drain, rest]

- rule: A call that is activated in a called instance keeps the root and the path of its callers.
  model:
    p.bpmn: "start -> hire\nhire: callActivity calls=q"
    q.bpmn: "q: process\n  start -> dig -> order\n  order: callActivity calls=r"
    r.bpmn: "r: process\n  start -> deliver"
  steps:
    - create: p
    - {modify: q, moveInstructions: [{sourceElementInstruction: *dig, targetElementId: order}]}
    - records:
        r ACTIVATING:
          {rootProcessInstanceKey: $element:p, processDefinitionPath: [$definition:p, $definition:q, $definition:r]}
    - complete: deliver
    - active: []

- rule: The rejected modification of an unknown instance has the requested key, and names no root.
  steps:
    - {post: process-instances/2251799813999999/modification, activateInstructions: [{elementId: spin}], status: 404}
    - records: {"!PROCESS_INSTANCE_MODIFICATION MODIFY": {key: 2251799813999999, rootProcessInstanceKey: -1}}
