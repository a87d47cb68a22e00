- rule: Inputs become local variables before the activation, and the job sees them with the outer ones.
  model: |
    start -> pack
    pack: job in:_kg==box.kg in:copy==box in:tag.size.kg==box.kg in:tag.to==nobody in:double='=_kg * 2'
  steps:
    - {create: p, variables: {box: {kg: 4}}}
    - variables: {pack: &inputs {_kg: 4, copy: {kg: 4}, tag: {size: {kg: 4}, to: null}, double: 8}}
    - {activate: pack, answer: {jobs: [{variables: {exactly: {<<: *inputs, box: {kg: 4}}}}]}}
    - order: [pack ACTIVATING, VARIABLE CREATED double, pack ACTIVATED]

- rule: A nested input hides the other entries of an outer variable, and a nested output keeps them.
  model: |
    start -> pack -> weigh
    pack: job in:box.size.cm==30
    weigh: job out:box.size.kg==kg out:box.heavy==true out:tag==kg
  steps:
    - {create: p, variables: {box: {id: 9, size: {cm: 20, kg: 0}}, tag: {old: 1}}}
    - complete: pack
    - {complete: weigh, variables: {kg: 6}}
    - variables: {pack: {box: {size: {cm: 30}}}, p: {box: {id: 9, heavy: true, size: {cm: 20, kg: 6}}, tag: 6}}

- rule: A nested output is merged with the variable that the task sees, even if the result supplied it.
  model: |
    start -> weigh
    weigh: job out:box.kg==6
  steps:
    - {create: p, variables: {box: {id: 9}}}
    - {complete: weigh, variables: {box: {scale: 2}}}
    - variables: {p: {box: {scale: 2, kg: 6}}}

- rule: The later of two mappings to one name wins, and a source sees the earlier entries of its context.
  model: |
    start -> pack
    pack: job in:a==4 in:a==5 in:b==4 in:b.c==5 out:d==4 out:d==5 out:e==4 out:e.f==5 out:e.g==f
  steps:
    - create: p
    - complete: pack
    - variables: {pack: {a: 5, b: {c: 5}}}
    - records: {VARIABLE CREATED d: {value: '5'}, VARIABLE CREATED e: {value: '{"f":5,"g":5}'}}

- rule: A later mapping sees an earlier value with its type, and a function is stored as null.
  model: |
    start -> pack
    pack: job in:a.b='=[@"P4DT1H"]' in:n==a.b[1].days out:d='=@"2031-05-04"' out:m==d.month out:f='=function(x) x'
  steps:
    - create: p
    - complete: pack
    - variables: {pack: {a: {b: [P4DT1H]}, n: 4}, p: {d: 2031-05-04, m: 5, f: null}}

- rule: A static input is a text, whatever it resembles.
  model: |
    start -> pack
    pack: job in:a=77 in:b=false in:c=null in:d=/{{bay}} in:e.f='"This" side' in:g='&#34;' in:h='="1\t2\r\n"'
  steps:
    - create: p
    - variables: {pack: {a: '77', b: 'false', c: 'null', d: '/{{bay}}', e: {f: '"This" side'}, g: '&#34;',
        h: "1\t2\r\n"}}

- rule: A mapping with an invalid source or target is refused.
  steps:
    - {deploy: "start -> pack\npack: job in:a='=1 +'", status: 400}
    - {deploy: "start -> pack\npack: job in:a;==1", status: 400}

- rule: With outputs, a result overwrites the inputs and stays local, and only the outputs leave.
  model: |
    start -> weigh -> check -> scan
    weigh: job in:kg==0 in:unit=g out:kg==kg out:scale==unit
    check: user in:ok==false out:verdict.ok==ok
    scan: catch message=scan key='="k"' out:depot==place.id
  steps:
    - create: p
    - {complete: weigh, variables: {kg: 6, noise: 1}}
    - {post: user-tasks/$task:check/completion, variables: {ok: true, noise: 2}}
    - {publish: scan, variables: {place: {id: 3}}}
    - variables:
        p: {kg: 6, scale: g, verdict: {ok: true}, depot: 3}
        weigh: {kg: 6, unit: g, noise: 1}
        check: {ok: true, noise: 2}
        scan: {place: {id: 3}}

- rule: Without outputs, the results of user tasks and messages leave, except those that are inputs.
  model: |
    start -> check -> scan -> sign
    check: user in:own==0
    scan: catch message=scan key='="k"' in:own==0
    sign: receiveTask message=sign key==own in:own=k
  steps:
    - create: p
    - {post: user-tasks/$task:check/completion, variables: {own: 1, a: 1}}
    - {publish: scan, variables: {own: 2, b: 2}}
    - {publish: sign, variables: {own: 3, c: 3}}
    - variables: {p: {a: 1, b: 2, c: 3}, check: {own: 1}, scan: {own: 2}, sign: {own: 3}}

- rule: The outputs of sub-processes and of events that do not wait reach the process instance.
  model: |
    start -> hall -> mark -> alarm -> jump
    land -> horn -> end
    start: start out:a==1
    hall: subProcess in:own==2 out:b==own
      start2 -> siren
      siren: end signal=siren in:tone==3 out:c==tone
    mark: throw out:d='=decimal(2 / 3, 2)'
    alarm: throw escalation=x out:e==5
    jump: throw link=l out:f==6
    land: catch link=l out:g==7
    horn: throw signal=horn in:tone==8 out:h==tone
    end: end out:i==9
  steps:
    - create: p
    - variables: {p: {a: 1, b: 2, c: 3, d: 0.67, e: 5, f: 6, g: 7, h: 8, i: 9}, siren: {tone: 3}}
    - count: {SIGNAL BROADCASTED: 2}

- rule: The inputs of none and escalation events are applied, and those of a start event reach the instance.
  differs: Zeebe ignores them (source only). Skep executes what the model declares.
  model: |
    start -> mark -> alarm -> end
    start: start in:s==1
    mark: throw in:n==1 out:a==n
    alarm: throw escalation=x in:n==1 out:b==n
    end: end in:n==1 out:c==n
  steps:
    - {create: p, variables: {n: 0}}
    - variables: {p: {n: 0, s: 1, a: 1, b: 1, c: 1}}

- rule: The outputs of terminate and compensation events are applied.
  differs: Zeebe ignores them (source only). Skep executes what the model declares.
  model: |
    start -> undo -> end
    undo: throw compensate out:a==1
    end: end terminate out:b==1
  steps:
    - create: p
    - variables: {p: {a: 1, b: 1}}

- rule: The mappings of manual tasks and tasks without a type have no effect.
  model: |
    start -> lift -> rest
    lift: manualTask in:a==1 out:b==1
    rest: task in:c==1 out:d==1
  steps:
    - create: p
    - count: {VARIABLE CREATED: 0}

- rule: The variables of a message reach the instance from start and boundary events and after a gateway.
  model: |
    start -> race -> scan -> wait
    race -> late
    start: start message=a
    race: eventBasedGateway
    late: catch duration=P1D
    scan: catch message=b key='="k"'
    wait: receiveTask message=never key='="k"'
    note: boundary on=wait message=c key='="k"' nonInterrupting
    stop: boundary on=wait message=d key='="k"'
  steps:
    - &a {publish: a, variables: {a: 1}}
    - &b {publish: b, variables: {b: 2}}
    - &c {publish: c, variables: {c: 3}}
    - &d {publish: d, variables: {d: 4}}
    - variables: {p: {a: 1, b: 2, c: 3, d: 4}}

- rule: Only the outputs reach the instance from start and boundary events and after a gateway.
  model: |
    start -> race -> scan -> wait
    race -> late
    start: start message=a out:w==a
    race: eventBasedGateway
    late: catch duration=P1D
    scan: catch message=b key='="k"' out:x==b
    wait: receiveTask message=never key='="k"'
    note: boundary on=wait message=c key='="k"' nonInterrupting out:y==c
    stop: boundary on=wait message=d key='="k"' out:z==d
  steps: [*a, *b, *c, *d, {variables: {p: {w: 1, x: 2, y: 3, z: 4}}}]

- rule: The variables of buffered messages reach the instance from event sub-processes.
  model: |
    start -> pack
    notes: eventSubProcess
      note: start message=a key='="k"' nonInterrupting
    stops: eventSubProcess
      stop: start message=b key='="k"'
  steps: [{publish: a, variables: {a: 1}, timeToLive: 9000}, {create: p}, *b, {variables: {p: {a: 1, b: 2}}}]

- rule: The outputs of an event sub-process's start event reach the instance, and the message's other variables do not.
  model: |
    start -> pack
    notes: eventSubProcess
      note: start message=a key='="k"' nonInterrupting out:x==a
    stops: eventSubProcess
      stop: start message=b key='="k"' out:y==b
      stop -> unpack
  steps:
    - create: p
    - *a
    - *b
    - variables: {p: {x: 1, y: 2}}
    - {activate: unpack, answer: {jobs: [{variables: {exactly: {x: 1, y: 2}}}]}}

- rule: A failed output sets nothing, and its repetition sees the corrected result.
  model: |
    start -> weigh
    weigh: job out:seen==scale out:box.kg='=assert(kg, kg > 0)'
  steps:
    - create: p
    - {complete: weigh, variables: {kg: -1, scale: 2}}
    - incidents: [weigh IO_MAPPING_ERROR]
    - variables: {p: {}, weigh: {kg: -1, scale: 2}}
    - {set: weigh, variables: {kg: 6}}
    - resolve: weigh
    - variables: {p: {seen: 2, box: {kg: 6}}}

- rule: An input sees an outer variable until an earlier input hides it, even with null.
  model: |
    start -> swap
    swap: job in:left==right in:right==left in:spare==null in:copy==spare in:tyre.bar==2 in:seen==tyre
  steps:
    - {create: p, variables: {left: 1, right: 2, spare: 3, tyre: {inch: 17}}}
    - variables: {swap: {left: 2, right: 2, spare: null, copy: null, tyre: {bar: 2}, seen: {bar: 2}}}

- rule: A path in a source projects a list, and is null where it leads nowhere.
  model: |
    start -> swap
    swap: job in:all==tyres.bar in:last==tyres[-1].bar in:none==tyres[0].bar in:deep==last.unit
  steps:
    - {create: p, variables: {tyres: [{bar: 2}, {bar: 3}]}}
    - variables: {swap: {all: [2, 3], last: 3, none: null, deep: null}}

- rule: A later output sees a nested target with its other entries, and a null variable is replaced.
  model: |
    start: start out:old==car out:car.tyre.bar==3 out:new==car out:trailer.axles==1
  steps:
    - {create: p, variables: {car: &car {doors: 5, tyre: {inch: 17}}, trailer: null}}
    - variables: {p: {old: *car, car: &pumped {doors: 5, tyre: {inch: 17, bar: 3}}, new: *pumped,
        trailer: {axles: 1}}}

- rule: An interrupted task has no outputs, and those of its timer are null without a variable.
  model: |
    start -> swap
    swap: job out:done==true
    late: boundary on=swap duration=PT1H out:why==excuse
  steps: [{create: p}, {clock: 1h}, {variables: {p: {why: null}}}, {active: []}]

- rule: A secret is a placeholder in an input, and null in an output.
  model: |
    start -> unlock
    unlock: job in:code='="pin " + camunda.secrets.gate' in:site==camunda.vars.env.site
    start: start out:leak==camunda.secrets.gate
  steps:
    - {post: cluster-variables/global, name: site, value: west}
    - create: p
    - variables: {unlock: {code: pin camunda.secrets.gate, site: west}, p: {leak: null}}

- rule: A secret is null in the input of an element without a job.
  differs: Zeebe gives the placeholder. Nothing would replace it there.
  model: |
    start -> unlock
    unlock: user in:code==camunda.secrets.gate
  steps: [{create: p}, {variables: {unlock: {code: null}}}]

- rule: A repeated target takes its last source at its first position, so the mappings in between see the last value.
  model: |
    start -> brew
    brew: job in:cups==3 in:spoons==cups in:cups==6 out:pots==4 out:lids==pots out:pots==7
  steps:
    - create: p
    - complete: brew
    - variables: {brew: {cups: 6, spoons: 6}, p: {pots: 7, lids: 7}}

- rule: Two inputs that read each other do not swap their values.
  model: |
    start -> brew
    brew: job in:left==right in:right==left
  steps:
    - {create: p, variables: {left: milk, right: sugar}}
    - variables: {brew: {left: sugar, right: sugar}}

- rule: A later input replaces an earlier one only at the level where their targets collide.
  model: |
    start -> brew
    brew: job in:tea.leaf==5 in:tea.cups==3 in:tea.leaf.grams==8 in:pot.size==2 in:pot==true
  steps:
    - create: p
    - variables: {brew: {tea: {leaf: {grams: 8}, cups: 3}, pot: true}}

- rule: Nested inputs can narrow the item of an iteration, and later inputs see only the narrowed item.
  model: |
    start -> brew
    brew: job each==teas item=tea in:tea.cups==tea.cups in:tea.heat==tea.heat in:label==tea
  steps:
    - {create: p, variables: {teas: [{cups: 3, heat: 80, price: 9}]}}
    - variables: {brew: {loopCounter: 1, tea: {cups: 3, heat: 80}, label: {cups: 3, heat: 80}}}

- rule: Outputs to several branches keep the other entries at every level, and replace lists whole.
  model: |
    start -> brew
    brew: subProcess out:tray.pot.tea.grams==8 out:tray.cups.full==[4] out:tray.hot==true out:bill.sum.net==5
      start2
  steps:
    - {create: p, variables: {tray: {id: 1, pot: {lid: 2, tea: {grams: 0, age: 3}}, cups: {full: [5, 6]}}}}
    - variables:
        p: {tray: {id: 1, hot: true, pot: {lid: 2, tea: {grams: 8, age: 3}}, cups: {full: [4]}}, bill: {sum: {net: 5}}}

- rule: A nested output of an iteration extends its input, and does not reach the instance.
  model: |
    start -> brew
    brew: job each==[1] in:tea.cups==3 out:tea.hot==true
  steps:
    - create: p
    - complete: brew
    - variables: {p: {}, brew: {loopCounter: 1, tea: {cups: 3, hot: true}}}

- rule: A message's variables are also local to a boundary event or one after a gateway, not to other catch events.
  model: |
    start -> rung -> choose -> knocked -> brew
    rung: catch message=rung key='="k"'
    choose: eventBasedGateway
    knocked: catch message=knocked key='="k"'
    choose -> late
    late: catch duration=PT5M
    called: boundary on=brew message=called key='="k"' nonInterrupting
  steps:
    - create: p
    - {publish: rung, variables: {bell: 1}}
    - {publish: knocked, variables: {door: 2}}
    - {publish: called, variables: {phone: 3}}
    - variables: {p: {bell: 1, door: 2, phone: 3}, rung: {}, knocked: {door: 2}, called: {phone: 3}}

- rule: An output of an ad-hoc sub-process can read its output collection.
  model: |
    start -> taste
    taste: adHocSubProcess out:report==marks
      <zeebe:adHoc activeElementsCollection="=plan" outputCollection="marks" outputElement="=mark"/>
      sip
  steps:
    - {create: p, variables: {plan: [sip]}}
    - {complete: sip, variables: {mark: 7}}
    - records: {VARIABLE CREATED report: {value: '[7]'}}
