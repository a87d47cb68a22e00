# Generated from deploy/helm/skep by tools/manifests.
# Set the bucket here or in an overlay, and restart the pods after a change. Further settings:
# Client authentication, for brokers and gateways alike. The users belong in the optional Secret skep-clients: see docs/guides/sign-in.md.
#   CAMUNDA_SECURITY_AUTHENTICATION_METHOD: basic
# Also admits nodes without the Secret skep-cluster, while they are being upgraded (docs/guides/security.md).
#   ZEEBE_BROKER_CLUSTER_TRUSTNETWORK: "true"
# The addresses of the ingress controller (docs/guides/sign-in.md).
#   SERVER_TRUSTEDPROXIES: 10.1.0.0/24
# Inter-node mTLS (docs/guides/security.md): mount a Secret with these three files at /tls in brokers and gateways. The certificate must name
# skep-0.skep, skep-1.skep and skep-2.skep; *.skep is refused, since a wildcard needs at least two further labels.
#   ZEEBE_BROKER_NETWORK_SECURITY_ENABLED: "true"
#   ZEEBE_BROKER_NETWORK_SECURITY_CERTIFICATECHAINPATH: /tls/tls.crt
#   ZEEBE_BROKER_NETWORK_SECURITY_PRIVATEKEYPATH: /tls/tls.key
#   ZEEBE_BROKER_NETWORK_SECURITY_CLIENTAUTHORITIESPATH: /tls/ca.crt
#   ZEEBE_GATEWAY_CLUSTER_SECURITY_ENABLED: "true"
#   ZEEBE_GATEWAY_CLUSTER_SECURITY_CERTIFICATECHAINPATH: /tls/tls.crt
#   ZEEBE_GATEWAY_CLUSTER_SECURITY_PRIVATEKEYPATH: /tls/tls.key
#   ZEEBE_GATEWAY_CLUSTER_SECURITY_CLIENTAUTHORITIESPATH: /tls/ca.crt
# Settings of the brokers, the gateways and the restore jobs.
apiVersion: v1
kind: ConfigMap
metadata:
  name: skep
  labels:
    app: skep
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
data:
  ZEEBE_BROKER_CLUSTER_CLUSTERSIZE: "3"
  ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS: skep-0.skep:26502,skep-1.skep:26502,skep-2.skep:26502
  ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: "3"
  ZEEBE_BROKER_CLUSTER_REPLICATIONFACTOR: "3"
  ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME: backups
  ZEEBE_BROKER_DATA_BACKUP_S3_ENDPOINT: http://s3.example:9000
  ZEEBE_BROKER_DATA_BACKUP_S3_FORCEPATHSTYLEACCESS: "true"
  ZEEBE_BROKER_DATA_BACKUP_S3_REGION: us-east-1
  ZEEBE_BROKER_DATA_BACKUP_STORE: S3
  ZEEBE_BROKER_DATA_DIRECTORY: /usr/local/skep/data
  ZEEBE_LOG_APPENDER: stackdriver
