- rule: A link continues at the catch event of its name, once for each token.
  model: |
    start -> and -> north
    and -> south
    north: throw link=hub
    south: throw link=hub
    hub: catch link=hub
    hub -> onward
    onward: throw link=port
    port: catch link=port
    port -> end
  steps:
    - create: p
    - order: [hub COMPLETED, onward COMPLETING, onward COMPLETED, port ACTIVATING, port COMPLETED, end COMPLETED,
        p COMPLETED]
    - count: {hub COMPLETED: 2, end COMPLETED: 2, p COMPLETED: 1}
