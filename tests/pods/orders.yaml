# The values of docs/guides/kubernetes.md, with the guest's S3 server.
backup:
  store: S3
  s3:
    bucketName: backups
    region: eu-central-1
    existingSecret: bucket
    endpoint: http://10.0.0.1:9000
    forcePathStyleAccess: true
  continuous: true
  schedule: PT1H
orchestration:
  # Four brokers may have to share one processor.
  resources:
    requests: {cpu: 200m}
  # Emulated processors can take longer to answer than the defaults of a second allow.
  startupProbe: {timeoutSeconds: 10}
  # Ten times the default, as is the election timeout.
  readinessProbe: {timeoutSeconds: 10, failureThreshold: 30}
  env:
    - {name: ZEEBE_BROKER_CLUSTER_HEARTBEATINTERVAL, value: 1s}
    - {name: ZEEBE_BROKER_CLUSTER_ELECTIONTIMEOUT, value: 10s}
    - {name: ZEEBE_BROKER_GATEWAY_CLUSTER_REQUESTTIMEOUT, value: 60s}
