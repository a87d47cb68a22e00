- rule: Each variable of a new instance has a record with its scope and its value as compact JSON.
  model: start -> brew
  steps:
    - {create: p, variables: {tea: oolong, cups: 4, hot: true, milk: null, _pots: [5, 6], tray: {_legs: false}}}
    - records:
        VARIABLE CREATED tea: {value: '"oolong"', scopeKey: $element:p, processInstanceKey: $element:p,
          processDefinitionKey: $definition:p, bpmnProcessId: p, tenantId: <default>}
        VARIABLE CREATED cups: {value: '4'}
        VARIABLE CREATED hot: {value: 'true'}
        VARIABLE CREATED milk: {value: 'null'}
        VARIABLE CREATED _pots: {value: '[5,6]'}
        VARIABLE CREATED tray: {value: '{"_legs":false}'}

- rule: A changed variable keeps its key, and an unchanged one has no new record.
  model: start -> brew -> serve
  steps:
    - {create: p, variables: {tea: oolong, cups: 4}}
    - {complete: brew, variables: {tea: oolong, cups: 5, hot: true}}
    - {set: p, variables: {tea: oolong, cups: 6}}
    - {set: p, variables: {cups: 6}, local: true}
    - complete: serve
    - records: {VARIABLE UPDATED: [{key: $variable:cups, value: '5'}, {key: $variable:cups, value: '6'}]}
    - variables: {p: {tea: oolong, cups: 6, hot: true}, brew: {}}

- rule: A variable is set in the innermost scope that has it, or else in the process instance.
  model: &kitchen |
    start -> kitchen -> serve
    kitchen: subProcess in:pot==1 in:cup==1
      start2 -> brew
      brew: job in:cup==2
  steps:
    - {create: p, variables: {pot: 0, cup: 0, tray: 0}}
    - {set: brew, variables: &all {pot: 7, cup: 7, tray: 7, spoon: 7}}
    - variables: {p: {pot: 0, cup: 0, tray: 7, spoon: 7}, kitchen: {pot: 7, cup: 1}, brew: {cup: 7}}
    - records:
        VARIABLE_DOCUMENT UPDATED:
          {key: {not: -1}, scopeKey: $element:brew, updateSemantics: PROPAGATE, variables: *all}

- rule: A local update changes only the given scope.
  model: *kitchen
  steps:
    - {create: p, variables: {tray: 0}}
    - {set: brew, variables: *all, local: true}
    - complete: brew
    - variables: {p: {tray: 0}, kitchen: {pot: 1, cup: 1}, brew: *all}
    - records: {VARIABLE_DOCUMENT UPDATED: {updateSemantics: LOCAL}}

- rule: A result stays in the task if an input has its name.
  model: *kitchen
  steps:
    - create: p
    - {complete: brew, variables: *all}
    - variables: {p: {tray: 7, spoon: 7}, kitchen: {pot: 7, cup: 1}, brew: {cup: 7}}

- rule: A result that equals a local variable passes on to the outer scopes.
  model: *kitchen
  steps:
    - create: p
    - {complete: brew, variables: {pot: 1, cup: 2}}
    - variables: {p: {pot: 1}, kitchen: {pot: 1, cup: 2}}

- rule: Variables must be an object, and their scope must be active.
  model: *kitchen
  steps:
    - create: p
    - {set: brew, variables: [1], status: 400}
    - complete: brew
    - {set: brew, variables: {cup: 1}, status: 404}
    - records: {'!VARIABLE_DOCUMENT UPDATE': {rejectionType: NOT_FOUND}}

- rule: A suspended instance accepts variables, and the condition that they fulfil waits for the resumption.
  model: |
    start -> boiling -> brew
    boiling: catch condition='=degrees >= 95'
  steps:
    - {create: p, variables: {degrees: 20}}
    - post: process-instances/$element:p/suspension
    - {set: p, variables: {degrees: 98, lid: true}}
    - variables: {p: {degrees: 98, lid: true}}
    - active: [p, boiling]
    - post: process-instances/$element:p/resumption
    - active: [p, brew]

- rule: Temporal values are stored as text.
  model: |
    start -> dates -> times -> spans
    dates: throw out:local='=date and time(d + "T09:05")' out:far='=date and time(d + "T09:05-03:00")'
    times: throw out:bell='=time("09:05:00")' out:call='=time("09:05:00@Asia/Tokyo")'
    spans: end out:day='=date(d)' out:trip='=duration("PT50H1S")' out:lease='=duration("P3Y1M")'
  steps:
    - {create: p, variables: {d: 2031-05-04}}
    - variables:
        p: {d: 2031-05-04, day: 2031-05-04, local: '2031-05-04T09:05:00', far: '2031-05-04T09:05:00-03:00',
          bell: '09:05', call: '09:05:00@Asia/Tokyo', trip: P2DT2H1S, lease: P3Y1M}

- rule: A stored date and time keeps its zone, and can be read again.
  model: |
    start -> write -> read
    write: throw out:due='=@"2031-05-04T09:05:00@Asia/Tokyo"'
    read: end out:same='=date and time(date and time(due), "Asia/Tokyo") = @"2031-05-04T09:05:00@Asia/Tokyo"'
  steps:
    - create: p
    - variables: {p: {due: '2031-05-04T09:05:00+09:00[Asia/Tokyo]', same: true}}

- rule: Stored times and durations are equal to their originals after conversion.
  model: |
    start -> write -> read
    write: throw out:a='=[@"09:05:00", @"09:05:00Z", @"09:05:00-03:00"]' out:b='=@"P3Y"'
    read: end out:a='=(for t in a return time(t)) = [@"09:05:00", @"09:05:00Z", @"09:05:00-03:00"]' out:b==b.years
  steps:
    - create: p
    - variables: {p: {a: true, b: null}}

- rule: The inputs of each kind of sub-process take the changes from within, and leave only by outputs.
  model: |
    start -> knead -> shape -> bake -> cool
    knead: subProcess in:a==0 in:b==0 out:b==b
      start2: start out:a==1 out:b==1
    shape: subProcess each==[1] in:c==0 in:d==0 out:d==d out:loaf.form==c
      start3: start out:c==2 out:d==2
    bake: adHocSubProcess adHoc.activeElementsCollection='=["heat"]' in:e==0 in:f==0 out:f==f
      heat: throw out:e==3 out:f==3
    sell: eventSubProcess in:g==0 in:h==0 out:h==h
      opened: start signal=opened
      opened -> wrap
      wrap: throw out:g==4 out:h==4
  steps:
    - {create: p, variables: {loaf: {grams: 500}}}
    - signal: opened
    - variables: {p: {b: 1, d: 2, f: 3, h: 4, loaf: {grams: 500, form: 2}}}

- rule: An output of a multi-instance ad-hoc sub-process passes on a local variable of the same name.
  model: |
    start -> bake
    bake: adHocSubProcess each==[1] adHoc.activeElementsCollection='=["heat"]' in:degrees==0 out:degrees==degrees
      heat: throw out:degrees==220
  steps: [{create: p}, {variables: {p: {degrees: 220}}}]

- rule: A script's result that is nested too deeply is an incident.
  model: |
    start -> fold
    fold: scriptTask script.resultVariable=dough script.expression='=(for n in 1..1100 return [partial[-1]])[-1]'
  steps: [{create: p}, {count: {INCIDENT CREATED fold: 1, VARIABLE CREATED: 0}}]

- rule: A terminating scope accepts variables.
  differs: Zeebe answers 404 (source only). A listener that still runs may need them.
  model: &kiln |
    start -> glaze
    glaze: user listener:start=mix listener:end=rinse taskListener:canceling=wipe
  steps:
    - create: p
    - complete: mix
    - cancel: p
    - {set: p, variables: {coats: 2}, status: 204}

- rule: Before its task exists, a user task accepts variables without an update, even during a suspension.
  model: *kiln
  steps:
    - create: p
    - post: process-instances/$element:p/suspension
    - {set: glaze, variables: {coats: 2}, local: true}
    - variables: {glaze: {coats: 2}}
    - count: {USER_TASK *: 0}

- rule: Variables for a user task fulfil a condition only after its listeners.
  model: |
    start -> glaze
    glaze: user taskListener:updating=look
    thick: boundary on=glaze condition='=coats > 2'
  steps:
    - {create: p, variables: {coats: 1}}
    - {set: glaze, variables: {coats: 3}, background: true, as: request}
    - active: [p, glaze]
    - complete: look
    - answered: request
    - order: [USER_TASK UPDATED, USER_TASK CANCELED, thick COMPLETED]

- rule: Variables for a user task need the permission to update its instance, not the task.
  settings:
    CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
    CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED: true
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_USERNAME: admin
    CAMUNDA_SECURITY_INITIALIZATION_USERS_0_PASSWORD: admin-password
    CAMUNDA_SECURITY_INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0: admin
  model: *kiln
  steps:
    - {post: users, username: uma, password: uma-password, name: Uma, email: uma@example.org}
    - create: p
    - complete: mix
    - {post: authorizations, ownerType: USER, ownerId: uma, resourceType: PROCESS_DEFINITION, resourceId: p,
        permissionTypes: [UPDATE_USER_TASK]}
    - {set: glaze, variables: {coats: 2}, user: uma, status: 403}
    - {post: authorizations, ownerType: USER, ownerId: uma, resourceType: PROCESS_DEFINITION, resourceId: '*',
        permissionTypes: [UPDATE_PROCESS_INSTANCE]}
    - {set: glaze, variables: {coats: 2}, user: uma}

- rule: A user task that is being cancelled accepts no variables.
  differs: Zeebe answers 404 (source only), although the task still exists.
  model: *kiln
  steps: [{create: p}, {complete: mix}, {cancel: p}, {set: glaze, variables: {coats: 2}, status: 409}]
