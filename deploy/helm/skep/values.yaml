# The values of Skep's chart. Its guide is docs/guides/kubernetes.md.
# Each existingSecret names one of yours in the release's namespace.

global:
  # The image of all containers: REGISTRY/REPOSITORY:TAG. With an empty registry, the nodes must
  # already have the image. Build it from deploy/docker/Dockerfile.
  image:
    registry: ""
    repository: skep
    # The chart's appVersion if empty. Quote a tag that looks like a number.
    tag: ""
    # Replaces the tag.
    digest: ""
    pullPolicy: IfNotPresent
    pullSecrets: []

# The name of the brokers' objects, instead of global.zeebeClusterName. Gateways append -gateway.
fullnameOverride: ""

# Credentials for the management API, as NAME:PASSWORD, separated by commas.
management:
  existingSecret: skep-management
  existingSecretKey: users

# The secret by which brokers and gateways prove their membership.
clusterSecret:
  # If empty, the chart generates the Secret NAME-cluster. A tool that only renders the chart, such
  # as Argo CD, needs one of yours, with the output of `openssl rand -hex 32`.
  existingSecret: ""
  existingSecretKey: secret
  # Also admits nodes without a secret. Helm sets it for the one upgrade that introduces the secret.
  trustNetwork: false

backup:
  # S3, GCS, AZURE or FILESYSTEM. Leave it empty for no backups, or to set the store in `env`.
  store: ""
  # Archives the log, for point-in-time recovery and a standby. On unless it is false.
  continuous: null
  # An interval such as PT1H, or a cron expression with six fields.
  schedule: ""
  # Without a rule, restore points last 30 days. Example: {window: P2D, daily: 30, monthly: 12}
  retention: {}
  s3:
    bucketName: ""
    basePath: ""
    region: ""
    endpoint: ""
    forcePathStyleAccess: false
    # With the keys accessKey and secretKey. Leave it empty if the service account has a role.
    existingSecret: ""
  gcs:
    bucketName: ""
    basePath: ""
    host: ""
    # A service account's key file. Leave it empty with Workload Identity.
    existingSecret: ""
    existingSecretKey: key.json
  azure:
    # The container.
    basePath: ""
    # Either the endpoint, if the pods have an identity, or a Secret with a connection string.
    endpoint: ""
    existingSecret: ""
    existingSecretKey: connectionString
  filesystem:
    # With several brokers, a ReadWriteMany claim.
    existingClaim: ""
  encryption:
    # A key from `openssl rand -base64 32`. Without it, the backups are lost.
    existingSecret: ""
    existingSecretKey: key

# For drills and imports; otherwise restore in place, with `skep restore cluster`.
# While a restore point is set, the release has one restore job for each broker, and no brokers.
# Upgrade without it when the jobs are complete.
restore:
  # A number, or latest.
  backupId: ""
  # A time such as 2026-12-18T13:03:07Z, or now.
  to: ""
  timeline: ""
  # One job prints what would be restored. It uses no broker's volume, and no broker starts or stops.
  # A tool that only renders the chart, such as Argo CD, does start brokers that are not running.
  dryRun: false
  # Identifies this restore: its jobs fail on volumes that another one has filled. Random if empty.
  # With a tool that only renders the chart, such as Argo CD, set a new text for each restore.
  nonce: ""
  # Override those of the jobs' pods, which are the brokers' without a service mesh's sidecar.
  podLabels: {}
  podAnnotations: {}

# Runs beside production: the store is only read, and nothing is exported. Ingresses, the standby's
# Service and alerting rules are left out, and the clients' Service is a plain ClusterIP one, so
# production's values can be used. Ingresses, routes, exposed Services and alerting rules in
# global.extraManifests are left out too. Existing claims are refused, except clones that you provide.
drill: false

standby:
  # Brokers with empty volumes follow the primary's continuous backup.
  enabled: false
  lease: ""
  delay: ""
  # A load balancer for the proxy in front of both sites, if the proxy's addresses are given.
  service:
    loadBalancerSourceRanges: []
    annotations: {}

# BROKERS/PARTITIONS/REPLICAS, such as 5/3/3: confirms that `skep cluster scale` has brought the
# cluster to these numbers. An upgrade that changes them or stops brokers is refused without it.
scaledTo: ""

# Confirms that this cluster does not replace the Zeebe whose claims are in the namespace, so that
# it may repeat Zeebe's keys.
unrelatedToZeebe: false

# Admits only brokers and gateways to the internal port.
networkPolicy:
  enabled: true
  # The peers that may reach the management API and the metrics; all if empty.
  managementFrom: []

# These two need the Prometheus Operator.
prometheusServiceMonitor:
  enabled: false
  labels: {release: metrics}
  scrapeInterval: 10s
  # For a management API with TLS, which the scheme of readinessProbe indicates.
  tlsConfig: {}
# The rules of deploy/prometheus/alerts.yaml, restricted to this release.
prometheusRule:
  enabled: false
  labels: {release: metrics}
# A ConfigMap with deploy/grafana/skep.json, for Grafana's sidecar.
grafanaDashboard:
  enabled: false
  labels: {grafana_dashboard: "1"}

# The remaining values have the names of Camunda's chart. Their defaults are in files/defaults.yaml,
# so that the chart can tell which of two names you have set. tools/manifests copies them here.
#
# global:
#   # Names the cluster and its objects. A standby needs the name of its primary.
#   zeebeClusterName: "{{ .Release.Name }}-zeebe"
#   # Of all objects and pods.
#   commonLabels: {}
#   # Of all objects.
#   annotations: {}
#   # Of pods that have none of their own.
#   nodeSelector: {}
#   extraManifests: []
#   compatibility:
#     openshift:
#       # force omits user and group ids, which OpenShift assigns. auto does so on OpenShift.
#       adaptSecurityContext: auto
#
# # The brokers. The section may also be called zeebe.
# orchestration:
#   clusterSize: "3"
#   partitionCount: "3"
#   replicationFactor: "3"
#   # Further pods without replicas, for `skep cluster scale` to add.
#   spareBrokers: 0
#   # Whether brokers serve clients. By default they do unless there are standalone gateways.
#   embeddedGateway: null
#   # Brokers are called POD.SERVICE.NAMESPACE.svc, or with false POD.SERVICE.
#   qualifiedHostNames: true
#   logLevel: info
#   # Any setting of docs/reference/configuration.md. Quote numbers of 16 digits or more.
#   env: []
#   # Does not override the chart's own settings.
#   envFrom: []
#   # The text of config/application.yaml.
#   configuration: ""
#   # Further files in config/: {NAME: TEXT}, or to import them, [{file: NAME, content: TEXT}].
#   extraConfiguration: []
#   # For brokers and gateways: docs/guides/sign-in.md. Without any, clients need no credentials.
#   security:
#     authentication:
#       # basic or oidc.
#       method: ""
#       unprotectedApi: null
#       oidc:
#         issuer: ""
#         audience: ""
#         backwardsCompatibleAudiences: []
#         jwksUrl: ""
#         authUrl: ""
#         tokenUrl: ""
#         usernameClaim: preferred_username
#         clientIdClaim: client_id
#         preferUsernameClaim: null
#         groupsClaim: ""
#         clientId: ""
#         scope: []
#         # The console's address, without a path.
#         redirectUrl: ""
#         secret:
#           existingSecret: ""
#           existingSecretKey: ""
#     authorizations:
#       enabled: null
#     # Written to a ConfigMap, so give passwords as ${NAME}, and set NAME from a Secret in `env`.
#     # Standalone gateways get that variable too, but not the brokers' envFrom.
#     initialization: {}
#   multitenancy:
#     checks:
#       enabled: null
#     api:
#       enabled: null
#   data:
#     disk:
#       freeSpace:
#         processing: ""
#   # disk, or local or memory for data that ends with its pod.
#   persistenceType: disk
#   # Claims are called PVCNAME-POD. Camunda's are called data-POD, and are thus never mounted.
#   pvcName: skep
#   pvcSize: 32Gi
#   pvcAccessModes: [ReadWriteOnce]
#   # Empty for the default class, "-" for none.
#   pvcStorageClassName: ""
#   pvcAnnotations: {}
#   pvcSelector: {}
#   # The clients' Service, NAME-gateway. It selects the gateways, or without any the brokers.
#   service:
#     type: ClusterIP
#     annotations: {}
#     loadBalancerIP: ""
#     loadBalancerSourceRanges: []
#     grpcPort: 26500
#     restPort: 8080
#     # 0 omits the port.
#     managementPort: 9600
#     headless:
#       annotations: {}
#   ingress:
#     grpc:
#       enabled: false
#       className: nginx
#       labels: {}
#       annotations: {nginx.ingress.kubernetes.io/backend-protocol: GRPC}
#       host: ""
#       path: /
#       pathType: Prefix
#       tls:
#         enabled: false
#         secretName: ""
#     rest:
#       enabled: false
#       className: nginx
#       labels: {}
#       annotations: {}
#       host: ""
#       path: /
#       pathType: Prefix
#       tls:
#         enabled: false
#         secretName: ""
#   serviceAccount:
#     # With false, the account of this name must exist.
#     enabled: true
#     name: ""
#     labels: {}
#     annotations: {}
#     automountServiceAccountToken: false
#   # maxUnavailable is 1 unless either is set.
#   podDisruptionBudget:
#     enabled: true
#     minAvailable: null
#     maxUnavailable: null
#   resources:
#     requests: {cpu: 500m, memory: 512Mi}
#     limits: {memory: 2Gi}
#   podSecurityContext:
#     runAsNonRoot: true
#     runAsUser: 1000
#     fsGroup: 1000
#     fsGroupChangePolicy: OnRootMismatch
#     seccompProfile: {type: RuntimeDefault}
#   containerSecurityContext:
#     allowPrivilegeEscalation: false
#     readOnlyRootFilesystem: true
#     capabilities: {drop: [ALL]}
#   startupProbe:
#     enabled: true
#     scheme: HTTP
#     probePath: /actuator/health/startup
#     initialDelaySeconds: 0
#     periodSeconds: 2
#     timeoutSeconds: 1
#     successThreshold: 1
#     failureThreshold: 150
#   readinessProbe:
#     enabled: true
#     scheme: HTTP
#     probePath: /actuator/health/readiness
#     initialDelaySeconds: 0
#     periodSeconds: 5
#     timeoutSeconds: 1
#     successThreshold: 1
#     failureThreshold: 3
#   livenessProbe:
#     enabled: true
#     scheme: HTTP
#     probePath: /actuator/health/liveness
#     initialDelaySeconds: 0
#     periodSeconds: 10
#     timeoutSeconds: 10
#     successThreshold: 1
#     failureThreshold: 6
#   podLabels: {}
#   podAnnotations: {}
#   nodeSelector: {}
#   tolerations: []
#   # If empty, pods prefer different nodes and zones.
#   affinity: {}
#   topologySpreadConstraints: []
#   priorityClassName: ""
#   dnsPolicy: ""
#   dnsConfig: {}
#   extraVolumes: []
#   extraVolumeMounts: []
#   initContainers: []
#   sidecars: []
#
# # Standalone gateways. The section may also be called zeebe-gateway. It also takes the brokers'
# # logLevel, env, envFrom, configuration and extraConfiguration, and their values from serviceAccount
# # on, with the same defaults. Its service and ingress are other names for theirs.
# zeebeGateway:
#   # 2 if the values have this section or one called zeebe, otherwise 0.
#   replicas: null
#   resources:
#     requests: {cpu: 250m, memory: 64Mi}
#     limits: {memory: 512Mi}
