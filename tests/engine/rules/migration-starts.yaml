- rule: An instance that waits before its start event keeps its trigger, and needs such an event in the target.
  differs: Zeebe does not check the start event (inferred). In Skep the instance can always continue.
  model: |
    p: process listener:start=check
      placed: start message=placed
      placed -> pack
  steps:
    - {publish: placed, variables: {order: 7}}
    - deploy: &ordered |
        p: process listener:start=check
          ordered: start message=ordered
          ordered -> ship
    - {migrate: p, map: {pack: ship}, status: 400}
    - {migrate: p, map: {placed: ordered}}
    - complete: check
    - jobs: [ship]
    - variables: {p: {order: 7}}

- rule: An instance that waits before its none start event needs one in the target.
  differs: Zeebe does not check the start event (inferred). In Skep the instance can always continue.
  model: |
    p: process listener:start=check
      start -> pack
  steps:
    - create: p
    - deploy: *ordered
    - {migrate: p, map: {pack: ship}, status: 400}
    - complete: check
    - jobs: [pack]
