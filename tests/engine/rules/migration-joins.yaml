- rule: A token at a parallel join waits on the mapped flow.
  model: &join |
    start -> and -> pick -> and2
    and -> bill -> and2
  steps:
    - create: p
    - complete: pick
    - deploy: &otherJoin |
        start -> and -> fetch -> and3 -> ship
        and -> bill -> and3
    - {migrate: p, map: {bill: bill, pick-and2: fetch-and3}, status: 400}
    - {migrate: p, map: {bill: bill, and2: and3}, status: 400}
    - {migrate: p, map: {bill: bill, and2: ship, pick-and2: fetch-and3}, status: 400}
    - {migrate: p, map: {bill: bill, and2: and, pick-and2: start-and}, status: 400}
    - &toJoin {migrate: p, map: {bill: bill, and2: and3, pick-and2: fetch-and3}}
    - complete: bill
    - complete: ship
    - active: []

- rule: A migrated token is recorded as deleted from its flow and as taken on the target's.
  model: *join
  steps:
    - create: p
    - complete: pick
    - deploy: *otherJoin
    - *toJoin
    - order: [PROCESS_INSTANCE SEQUENCE_FLOW_DELETED pick-and2, fetch-and3 TAKEN]

- rule: The flow of a waiting token needs a mapping, even if it keeps its id.
  model: *join
  steps:
    - create: p
    - complete: pick
    - deploy: {next.bpmn: *join}
    - {migrate: p, map: {bill: bill, and2: and2}, status: 400, answer: ~is not mapped}
    - complete: bill
    - active: []

- rule: The tokens at an inclusive join are migrated to distinct flows.
  model: &inclusive |
    start -> and -> pick -> or -> ship
    and -> bill -> or
    and -> pack -> or
  steps:
    - create: p
    - complete: pick
    - complete: bill
    - deploy: {next.bpmn: *inclusive}
    - {migrate: p, map: {pack: pack, or: or, pick-or: pick-or, bill-or: pick-or}, status: 400}
    - {migrate: p, map: {pack: pack, or: or, pick-or: bill-or, bill-or: pick-or}}
    - jobs: [pack]
    - complete: pack
    - complete: ship
    - active: []

- rule: A join with a waiting token is mapped to a gateway of its type with at least as many flows.
  model: |
    start -> and -> sand -> and2 -> and3 -> paint -> and4 -> or
    and -> fill -> and2
    and -> tape -> and2
    and3 -> air -> and4
    paint -> or
    air -> or
  steps:
    - create: p
    - complete: sand
    - {migrate: p, map: {fill: fill, tape: tape, sand-and2: sand-and2}, status: 400}
    - {migrate: p, map: {fill: fill, tape: tape, and2: or, sand-and2: air-or}, status: 400}
    - {migrate: p, map: {fill: fill, tape: tape, and2: and4, sand-and2: air-and4}, status: 400}

- rule: A token is mapped to the flow that another waiting token leaves.
  model: "start -> and -> sand -> and2 -> paint\nand -> fill -> and2\nand -> tape -> and2"
  steps:
    - create: p
    - complete: sand
    - complete: fill
    - {migrate: p, map: {tape: tape, and2: and2, sand-and2: fill-and2, fill-and2: sand-and2}}
    - complete: tape
    - complete: paint
    - active: []

- rule: The tokens at a join in a sub-process are migrated, and skip what the target inserts before their flows.
  model: "start -> room\nroom: subProcess each==[1,2]\n  start2 -> and -> sand -> and2\n  and -> tape -> and2"
  steps:
    - create: p
    - complete: sand
    - deploy: |
        start -> hall
        hall: subProcess each==[1,2]
          start2 -> and -> sand -> dust -> and3 -> paint
          and -> tape -> and3
    - {migrate: p, map: {room: hall, sand: sand, tape: tape, and2: and3, sand-and2: dust-and3}}
    - complete: tape
    - complete: tape
    - complete: sand
    - jobs: [paint, dust]

- rule: An inclusive join in a sub-process needs a mapping of its type, and does not wait for an inserted task.
  model: |
    start -> studio
    studio: subProcess
      start2 -> and -> turn -> or
      and -> mix -> or
  steps:
    - create: p
    - complete: turn
    - deploy: |
        start -> studio
        studio: subProcess
          start2 -> and -> turn -> trim -> or2 -> glaze
          and -> mix -> or2
    - {migrate: p, map: &studio8 {studio: studio, mix: mix}, status: 400}
    - {migrate: p, map: {<<: *studio8, or: and}, status: 400}
    - {migrate: p, map: {<<: *studio8, or: or9}, status: 400}
    - {migrate: p, map: {<<: *studio8, or: or2}, status: 400}
    - {migrate: p, map: {<<: *studio8, or: or2, turn-or: trim-or2}}
    - complete: mix
    - jobs: [glaze]
    - complete: glaze
    - active: []

- rule: A rejected migration has the key of its instance.
  model: "start -> and -> turn -> or\nand -> mix -> or"
  steps:
    - create: p
    - complete: turn
    - {migrate: p, map: {mix: mix}, status: 400}
    - records: {"!PROCESS_INSTANCE_MIGRATION MIGRATE": {key: $element:p}}

- rule: An inclusive join with a waiting token is not mapped to one with fewer flows.
  model: &three8 "start -> and -> turn -> or\nand -> mix -> or\nand -> heat -> or"
  steps:
    - create: p
    - complete: turn
    - deploy: "start -> and -> turn -> or -> heat\nand -> mix -> or"
    - {migrate: p, map: {mix: mix, heat: heat, or: or, turn-or: turn-or}, status: 400}

- rule: Merged flows of a join are reported before an unmapped task of their scope.
  model: *three8
  steps:
    - create: p
    - complete: turn
    - complete: mix
    - {migrate: p, map: {or: or, turn-or: mix-or, mix-or: mix-or}, status: 400}
