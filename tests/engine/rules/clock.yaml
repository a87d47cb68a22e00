- rule: A pinned clock gives its time to expressions and records, until it is reset.
  model: |
    start: start out:year==now().year
  steps:
    - {put: clock, timestamp: $time:2033-03-03T00:00:00Z}
    - create: p
    - variables: {p: {year: 2033}}
    - records:
        CLOCK PINNED: {time: $time:2033-03-03T00:00:00Z}
        p COMPLETED: {timestamp: $time:2033-03-03T00:00:00Z}
    - post: clock/reset
    - create: p
    - count: {CLOCK RESETTED: 1}
    - records: {p COMPLETED: {timestamp: {not: $time:2033-03-03T00:00:00Z}}}

- rule: The clock cannot be pinned before 1970.
  steps:
    - {put: clock, timestamp: -5, status: 400}

- rule: Pinning and resetting the clock reach all partitions.
  settings:
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
  steps:
    - {put: clock, timestamp: $time:2033-03-03T00:00:00Z}
    - post: clock/reset
    - count: {CLOCK PINNED: 3, CLOCK RESETTED: 3}

- rule: A change of the clock is distributed to the other partitions in their order.
  settings:
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: 3
  steps:
    - {put: clock, timestamp: '$time:2031-02-01T00:00:00Z'}
    - records:
        COMMAND_DISTRIBUTION DISTRIBUTING: [{partitionId: 2, valueType: CLOCK}, {partitionId: 3, valueType: CLOCK}]
