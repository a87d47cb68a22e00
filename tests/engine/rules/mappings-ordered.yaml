- rule: An ordered input sees all earlier targets and no later one.
  settings: &ordered
    CAMUNDA_PROCESSING_ENGINE_MAPPINGS_INPUTMODE: ORDERED
    CAMUNDA_PROCESSING_ENGINE_MAPPINGS_OUTPUTMODE: ORDERED
  model: |
    start -> pack
    pack: job in:box.was==kg in:kg==6 in:box.now==kg in:more==box.now+1
  steps:
    - create: p
    - variables: {pack: {box: {was: null, now: 6}, kg: 6, more: 7}}

- rule: An ordered input reads the value that a target has at that point.
  settings: *ordered
  model: |
    start -> pack
    pack: job in:kg==6 in:old==kg in:kg==kg+1 in:box.id==9 in:copy==box in:box.cm==30
  steps:
    - create: p
    - variables: {pack: {kg: 7, old: 6, box: {id: 9, cm: 30}, copy: {id: 9}}}

- rule: An ordered input does not see an entry of its context as a variable.
  settings: *ordered
  model: |
    start -> pack
    pack: job in:box.kg==6 in:box.bare==kg in:box.full==box.kg
  steps:
    - create: p
    - variables: {pack: {box: {kg: 6, bare: null, full: 6}}}

- rule: A failed ordered input raises an incident and writes nothing, even if its target is assigned again.
  settings: *ordered
  model: |
    start -> pack
    pack: job in:id==9 in:kg='=assert(5, ok = true)' in:kg==6
  steps:
    - create: p
    - incidents: [pack IO_MAPPING_ERROR]
    - variables: {pack: {}}
    - {set: p, variables: {ok: true}}
    - resolve: pack
    - variables: {pack: {id: 9, kg: 6}}

- rule: An ordered output sees all earlier targets and no later one.
  settings: *ordered
  model: |
    start -> pack
    pack: job out:box.was==kg out:kg==6 out:box.now==kg out:more==box.now+1
  steps:
    - create: p
    - complete: pack
    - variables: {p: {box: {was: null, now: 6}, kg: 6, more: 7}}

- rule: An ordered output reads the value that a target has at that point.
  settings: *ordered
  model: |
    start -> pack
    pack: job out:kg==6 out:old==kg out:kg==kg+1 out:box.id==9 out:copy==box out:box.cm==30
  steps:
    - create: p
    - complete: pack
    - variables: {p: {kg: 7, old: 6, box: {id: 9, cm: 30}, copy: {id: 9}}}

- rule: An ordered output does not see an entry of its context as a variable.
  settings: *ordered
  model: |
    start -> pack
    pack: job out:box.kg==6 out:box.bare==kg out:box.full==box.kg
  steps:
    - create: p
    - complete: pack
    - variables: {p: {box: {kg: 6, bare: null, full: 6}}}

- rule: A failed ordered output raises an incident and writes nothing, even if its target is assigned again.
  settings: *ordered
  model: |
    start -> pack
    pack: job out:id==9 out:kg='=assert(5, ok = true)' out:kg==6
  steps:
    - create: p
    - complete: pack
    - incidents: [pack IO_MAPPING_ERROR]
    - variables: {p: {}}
    - {set: p, variables: {ok: true}}
    - resolve: pack
    - variables: {p: {id: 9, kg: 6, ok: true}}

- rule: Ordered inputs store only the mapped entries, but read the others from the outer variable.
  settings: *ordered
  model: |
    start -> pack
    pack: job in:box.size.cm==30 in:copy==box in:box.id==box.id
  steps:
    - {create: p, variables: {box: {id: 9, size: {cm: 20, kg: 4}}}}
    - variables: {pack: {box: {id: 9, size: {cm: 30}}, copy: {id: 9, size: {cm: 30, kg: 4}}}}

- rule: An ordered input to a whole name hides the outer variable, even with null.
  settings: *ordered
  model: |
    start -> pack
    pack: job in:box='={id: 1}' in:tag==null in:copy==[box,tag]
  steps:
    - {create: p, variables: {box: {id: 9, size: {cm: 20, kg: 4}}, tag: red}}
    - variables: {pack: {box: {id: 1}, tag: null, copy: [{id: 1}, null]}}

- rule: An ordered input below an assigned target starts an empty context that hides the outer one.
  settings: *ordered
  model: |
    start -> pack
    pack: job in:box.size='={mm: 1}' in:box.size.cm==30 in:copy==box
  steps:
    - {create: p, variables: {box: {id: 9, size: {cm: 20, kg: 4}}}}
    - variables: {pack: {box: {size: {cm: 30}}, copy: {id: 9, size: {cm: 30}}}}

- rule: A nested ordered input hides an outer value that is not a context.
  settings: *ordered
  model: |
    start -> pack
    pack: job in:box.kg==6 in:copy==box
  steps:
    - {create: p, variables: {box: small}}
    - variables: {pack: {box: {kg: 6}, copy: {kg: 6}}}

- rule: Ordered inputs read unmapped entries only from the nearest variable, such as the item of a loop.
  settings: *ordered
  model: |
    start -> pack
    pack: job each='=[{cm: 20}]' item=box in:box.kg==6 in:copy==box
  steps:
    - {create: p, variables: {box: {id: 9}}}
    - variables: {pack: {box: {kg: 6}, copy: {cm: 20, kg: 6}, loopCounter: 1}}

- rule: A nested ordered output keeps the other entries at each level, and later sources see them.
  settings: *ordered
  model: |
    start -> pack
    pack: job out:box.size.cm==30 out:copy==box.size
  steps:
    - {create: p, variables: {box: {id: 9, size: {cm: 20, kg: 4}}}}
    - complete: pack
    - variables: {p: {box: {id: 9, size: {cm: 30, kg: 4}}, copy: {cm: 30, kg: 4}}}

- rule: A nested ordered output is merged with the variable that the job's result supplied.
  settings: *ordered
  model: |
    start -> pack
    pack: job out:box.kg==6
  steps:
    - {create: p, variables: {box: {id: 9}}}
    - {complete: pack, variables: {box: {scale: 2}}}
    - variables: {p: {box: {scale: 2, kg: 6}}}

- rule: An ordered output below an assigned target drops that value and is merged with the variable.
  settings: *ordered
  model: |
    start -> pack
    pack: job out:box='={cm: 30}' out:box.kg==6 out:tag='={to: 1}' out:tag.by==2
  steps:
    - {create: p, variables: {box: {id: 9}}}
    - complete: pack
    - variables: {p: {box: {id: 9, kg: 6}, tag: {by: 2}}}

- rule: An ordered output makes a parent a context if it is none.
  differs: Zeebe makes it null, unless it was (source only). In Skep the output is not lost.
  settings: *ordered
  model: |
    start -> pack
    pack: job out:tag.to==1 out:tag.by==2 out:copy==tag out:box.id.part==3 out:box.kg==6 out:lid.cm==30
  steps:
    - {create: p, variables: {tag: red, box: {id: 9}, lid: null}}
    - complete: pack
    - variables: {p: {tag: &label {to: 1, by: 2}, copy: *label, box: {id: {part: 3}, kg: 6}, lid: {cm: 30}}}

- rule: An ordered output to a whole name replaces the result of earlier nested outputs.
  settings: *ordered
  model: |
    start -> pack
    pack: job out:box.kg==6 out:box='={cm: 30}' out:tag.to==1 out:tag==2
  steps:
    - {create: p, variables: {box: {id: 9}, tag: red}}
    - complete: pack
    - variables: {p: {box: {cm: 30}, tag: 2}}
