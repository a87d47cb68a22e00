# Three brokers on one machine, every partition on all three, with an S3 server for their backups:
#   docker build --file deploy/docker/Dockerfile --tag skep .
#   export SKEP_MANAGEMENT_USERNAME=admin SKEP_MANAGEMENT_PASSWORD=$(openssl rand -hex 24)
#   export ZEEBE_BROKER_CLUSTER_SECRET=$(openssl rand -hex 32)
#   docker compose --file deploy/docker/compose.yaml up
# Clients connect to 127.0.0.1:26500. Backups: skep backup take 1 --management http://127.0.0.1:9600
# To restore: docker compose down, remove the volumes data-0 to data-2, and
#   ZEEBE_RESTORE=true docker compose --file deploy/docker/compose.yaml up broker-0 broker-1 broker-2
# and when all three have ended with code 0, up as before. This restores the newest state;
# ZEEBE_RESTORE_TO_TIMESTAMP=2026-12-18T13:03:07Z or ZEEBE_RESTORE_FROM_BACKUP_ID=1 names another one.
x-broker: &broker
  image: skep
  depends_on: [s3]
  # Whatever a broker has failed of may be over at its next start.
  restart: on-failure
  # Longer than writing back what is in memory takes.
  stop_grace_period: 60s
  healthcheck: {test: [CMD, healthcheck], interval: 10s, start_period: 5m}
  environment: &environment
    ZEEBE_BROKER_CLUSTER_CLUSTERSIZE: "3"
    ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: "3"
    ZEEBE_BROKER_CLUSTER_REPLICATIONFACTOR: "3"
    ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS: broker-0:26502,broker-1:26502,broker-2:26502
    ZEEBE_BROKER_CLUSTER_SECRET: ${ZEEBE_BROKER_CLUSTER_SECRET:?choose a secret for the brokers}
    ZEEBE_BROKER_DATA_BACKUP_STORE: S3
    ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME: backups
    ZEEBE_BROKER_DATA_BACKUP_S3_ENDPOINT: http://s3:7070
    ZEEBE_BROKER_DATA_BACKUP_S3_REGION: us-east-1
    ZEEBE_BROKER_DATA_BACKUP_S3_ACCESSKEY: skep
    ZEEBE_BROKER_DATA_BACKUP_S3_SECRETKEY: ${S3_SECRET:-change-this}
    ZEEBE_BROKER_DATA_BACKUP_S3_FORCEPATHSTYLEACCESS: "true"
    MANAGEMENT_ENDPOINTS_WEB_EXPOSURE_INCLUDE: "*"
    MANAGEMENT_SERVER_AUTHENTICATION_MODE: BASIC
    MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS: "${SKEP_MANAGEMENT_USERNAME:-admin}:${SKEP_MANAGEMENT_PASSWORD:?choose a password for the management API}"
    # Against DNS rebinding: a broker cannot see that its ports are published on loopback.
    SERVER_ALLOWEDHOSTS: broker-0,broker-1,broker-2
    ZEEBE_RESTORE: ${ZEEBE_RESTORE:-false}
    ZEEBE_RESTORE_FROM_BACKUP_ID: ${ZEEBE_RESTORE_FROM_BACKUP_ID:-}
    ZEEBE_RESTORE_TO_TIMESTAMP: ${ZEEBE_RESTORE_TO_TIMESTAMP:-}

services:
  broker-0:
    <<: *broker
    environment:
      <<: *environment
      ZEEBE_BROKER_CLUSTER_NODEID: "0"
      ZEEBE_BROKER_NETWORK_ADVERTISEDHOST: broker-0
    ports: ["127.0.0.1:26500:26500", "127.0.0.1:8080:8080", "127.0.0.1:9600:9600"]
    volumes: ["data-0:/usr/local/skep/data"]
  broker-1:
    <<: *broker
    environment:
      <<: *environment
      ZEEBE_BROKER_CLUSTER_NODEID: "1"
      ZEEBE_BROKER_NETWORK_ADVERTISEDHOST: broker-1
    volumes: ["data-1:/usr/local/skep/data"]
  broker-2:
    <<: *broker
    environment:
      <<: *environment
      ZEEBE_BROKER_CLUSTER_NODEID: "2"
      ZEEBE_BROKER_NETWORK_ADVERTISEDHOST: broker-2
    volumes: ["data-2:/usr/local/skep/data"]
  s3:
    image: versity/versitygw:v1.12.0
    environment:
      ROOT_ACCESS_KEY: skep
      ROOT_SECRET_KEY: ${S3_SECRET:-change-this}
    # A bucket is a directory here, made before the server starts.
    entrypoint: ["sh", "-c", "mkdir -p /objects/backups && exec versitygw --port :7070 posix /objects"]
    volumes: ["objects:/objects"]

volumes:
  data-0:
  data-1:
  data-2:
  objects:
