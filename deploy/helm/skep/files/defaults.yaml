global:
  # Names the cluster and its objects. A standby needs the name of its primary.
  zeebeClusterName: "{{ .Release.Name }}-zeebe"
  # Of all objects and pods.
  commonLabels: {}
  # Of all objects.
  annotations: {}
  # Of pods that have none of their own.
  nodeSelector: {}
  extraManifests: []
  compatibility:
    openshift:
      # force omits user and group ids, which OpenShift assigns. auto does so on OpenShift.
      adaptSecurityContext: auto

# The brokers. The section may also be called zeebe.
orchestration:
  clusterSize: "3"
  partitionCount: "3"
  replicationFactor: "3"
  # Further pods without replicas, for `skep cluster scale` to add.
  spareBrokers: 0
  # Whether brokers serve clients. By default they do unless there are standalone gateways.
  embeddedGateway: null
  # Brokers are called POD.SERVICE.NAMESPACE.svc, or with false POD.SERVICE.
  qualifiedHostNames: true
  logLevel: info
  # Any setting of docs/reference/configuration.md. Quote numbers of 16 digits or more.
  env: []
  # Does not override the chart's own settings.
  envFrom: []
  # The text of config/application.yaml.
  configuration: ""
  # Further files in config/: {NAME: TEXT}, or to import them, [{file: NAME, content: TEXT}].
  extraConfiguration: []
  # For brokers and gateways: docs/guides/sign-in.md. Without any, clients need no credentials.
  security:
    authentication:
      # basic or oidc.
      method: ""
      unprotectedApi: null
      oidc:
        issuer: ""
        audience: ""
        backwardsCompatibleAudiences: []
        jwksUrl: ""
        authUrl: ""
        tokenUrl: ""
        usernameClaim: preferred_username
        clientIdClaim: client_id
        preferUsernameClaim: null
        groupsClaim: ""
        clientId: ""
        scope: []
        # The console's address, without a path.
        redirectUrl: ""
        secret:
          existingSecret: ""
          existingSecretKey: ""
    authorizations:
      enabled: null
    # Written to a ConfigMap, so give passwords as ${NAME}, and set NAME from a Secret in `env`.
    # Standalone gateways get that variable too, but not the brokers' envFrom.
    initialization: {}
  multitenancy:
    checks:
      enabled: null
    api:
      enabled: null
  data:
    disk:
      freeSpace:
        processing: ""
  # disk, or local or memory for data that ends with its pod.
  persistenceType: disk
  # Claims are called PVCNAME-POD. Camunda's are called data-POD, and are thus never mounted.
  pvcName: skep
  pvcSize: 32Gi
  pvcAccessModes: [ReadWriteOnce]
  # Empty for the default class, "-" for none.
  pvcStorageClassName: ""
  pvcAnnotations: {}
  pvcSelector: {}
  # The clients' Service, NAME-gateway. It selects the gateways, or without any the brokers.
  service:
    type: ClusterIP
    annotations: {}
    loadBalancerIP: ""
    loadBalancerSourceRanges: []
    grpcPort: 26500
    restPort: 8080
    # 0 omits the port.
    managementPort: 9600
    headless:
      annotations: {}
  ingress:
    grpc:
      enabled: false
      className: nginx
      labels: {}
      annotations: {nginx.ingress.kubernetes.io/backend-protocol: GRPC}
      host: ""
      path: /
      pathType: Prefix
      tls:
        enabled: false
        secretName: ""
    rest:
      enabled: false
      className: nginx
      labels: {}
      annotations: {}
      host: ""
      path: /
      pathType: Prefix
      tls:
        enabled: false
        secretName: ""
  serviceAccount:
    # With false, the account of this name must exist.
    enabled: true
    name: ""
    labels: {}
    annotations: {}
    automountServiceAccountToken: false
  # maxUnavailable is 1 unless either is set.
  podDisruptionBudget:
    enabled: true
    minAvailable: null
    maxUnavailable: null
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 2Gi}
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 1000
    fsGroup: 1000
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containerSecurityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL]}
  startupProbe:
    enabled: true
    scheme: HTTP
    probePath: /actuator/health/startup
    initialDelaySeconds: 0
    periodSeconds: 2
    timeoutSeconds: 1
    successThreshold: 1
    failureThreshold: 150
  readinessProbe:
    enabled: true
    scheme: HTTP
    probePath: /actuator/health/readiness
    initialDelaySeconds: 0
    periodSeconds: 5
    timeoutSeconds: 1
    successThreshold: 1
    failureThreshold: 3
  livenessProbe:
    enabled: true
    scheme: HTTP
    probePath: /actuator/health/liveness
    initialDelaySeconds: 0
    periodSeconds: 10
    timeoutSeconds: 10
    successThreshold: 1
    failureThreshold: 6
  podLabels: {}
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  # If empty, pods prefer different nodes and zones.
  affinity: {}
  topologySpreadConstraints: []
  priorityClassName: ""
  dnsPolicy: ""
  dnsConfig: {}
  extraVolumes: []
  extraVolumeMounts: []
  initContainers: []
  sidecars: []

# Standalone gateways. The section may also be called zeebe-gateway. It also takes the brokers'
# logLevel, env, envFrom, configuration and extraConfiguration, and their values from serviceAccount
# on, with the same defaults. Its service and ingress are other names for theirs.
zeebeGateway:
  # 2 if the values have this section or one called zeebe, otherwise 0.
  replicas: null
  resources:
    requests: {cpu: 250m, memory: 64Mi}
    limits: {memory: 512Mi}
