# The objects of deploy/standby/site at commit d2d9676e, without the placeholder Secret. Never edit them.
apiVersion: v1
kind: Namespace
metadata: {name: skep}
---
apiVersion: v1
data: {MANAGEMENT_ENDPOINTS_WEB_EXPOSURE_INCLUDE: '*', ZEEBE_BROKER_CLUSTER_CLUSTERSIZE: '3', ZEEBE_BROKER_CLUSTER_INITIALCONTACTPOINTS: 'skep-0.skep:26502,skep-1.skep:26502,skep-2.skep:26502',
  ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT: '3', ZEEBE_BROKER_CLUSTER_REPLICATIONFACTOR: '3', ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS: 'true',
  ZEEBE_BROKER_DATA_BACKUP_S3_BUCKETNAME: backups, ZEEBE_BROKER_DATA_BACKUP_S3_ENDPOINT: 'http://s3.example:9000', ZEEBE_BROKER_DATA_BACKUP_S3_FORCEPATHSTYLEACCESS: 'true',
  ZEEBE_BROKER_DATA_BACKUP_S3_REGION: us-east-1, ZEEBE_BROKER_DATA_BACKUP_SCHEDULE: PT1H, ZEEBE_BROKER_DATA_BACKUP_STORE: S3,
  ZEEBE_BROKER_DATA_DIRECTORY: /usr/local/skep/data, ZEEBE_BROKER_STANDBY_ENABLED: 'true', ZEEBE_LOG_APPENDER: stackdriver}
kind: ConfigMap
metadata: {name: skep, namespace: skep}
---
apiVersion: v1
kind: Service
metadata: {name: skep, namespace: skep}
spec:
  clusterIP: None
  ports:
  - {name: internal, port: 26502}
  - {name: management, port: 9600}
  publishNotReadyAddresses: true
  selector: {app: skep}
---
apiVersion: v1
kind: Service
metadata: {name: skep-gateway, namespace: skep}
spec:
  ports:
  - {name: gateway, port: 26500}
  - {name: rest, port: 8080}
  selector: {app: skep-gateway}
---
apiVersion: v1
kind: Service
metadata: {name: skep-site, namespace: skep}
spec:
  externalTrafficPolicy: Local
  loadBalancerSourceRanges: [198.51.100.0/24]
  ports:
  - {name: gateway, port: 26500}
  - {name: rest, port: 8080}
  - {name: management, port: 9600}
  selector: {app: skep-gateway}
  type: LoadBalancer
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: skep-gateway, namespace: skep}
spec:
  replicas: 2
  selector:
    matchLabels: {app: skep-gateway}
  template:
    metadata:
      labels: {app: skep-gateway}
    spec:
      containers:
      - args: [gateway]
        env:
        - {name: ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS, value: 'skep-0.skep:26502,skep-1.skep:26502,skep-2.skep:26502'}
        - {name: MANAGEMENT_SERVER_AUTHENTICATION_MODE, value: BASIC}
        - name: MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS
          valueFrom:
            secretKeyRef: {key: users, name: skep-management}
        envFrom:
        - configMapRef: {name: skep}
        - secretRef: {name: skep-clients, optional: true}
        image: skep
        livenessProbe:
          failureThreshold: 6
          httpGet: {path: /actuator/health/liveness, port: management}
          periodSeconds: 10
        name: gateway
        ports:
        - {containerPort: 26500, name: gateway}
        - {containerPort: 8080, name: rest}
        - {containerPort: 9600, name: management}
        readinessProbe:
          httpGet: {path: /actuator/health/readiness, port: management}
          periodSeconds: 5
        resources:
          limits: {memory: 512Mi}
          requests: {cpu: 250m, memory: 64Mi}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop: [ALL]
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 150
          httpGet: {path: /actuator/health/startup, port: management}
          periodSeconds: 2
      securityContext: {runAsNonRoot: true, runAsUser: 1000}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: skep, namespace: skep}
spec:
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels: {app: skep}
  serviceName: skep
  template:
    metadata:
      annotations: {prometheus.io/path: /actuator/prometheus, prometheus.io/port: '9600', prometheus.io/scrape: 'true'}
      labels: {app: skep}
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels: {app: skep}
              topologyKey: kubernetes.io/hostname
            weight: 100
          - podAffinityTerm:
              labelSelector:
                matchLabels: {app: skep}
              topologyKey: topology.kubernetes.io/zone
            weight: 100
      containers:
      - args: [broker]
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - {name: ZEEBE_BROKER_CLUSTER_NODEID, value: $(POD_NAME)}
        - {name: ZEEBE_BROKER_NETWORK_ADVERTISEDHOST, value: $(POD_NAME).skep}
        - {name: MANAGEMENT_SERVER_AUTHENTICATION_MODE, value: BASIC}
        - name: MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS
          valueFrom:
            secretKeyRef: {key: users, name: skep-management}
        envFrom:
        - configMapRef: {name: skep}
        - secretRef: {name: skep-s3}
        - secretRef: {name: skep-clients, optional: true}
        image: skep
        livenessProbe:
          failureThreshold: 6
          httpGet: {path: /actuator/health/liveness, port: management}
          periodSeconds: 10
        name: broker
        ports:
        - {containerPort: 26500, name: gateway}
        - {containerPort: 8080, name: rest}
        - {containerPort: 26502, name: internal}
        - {containerPort: 9600, name: management}
        readinessProbe:
          httpGet: {path: /actuator/health/readiness, port: management}
          periodSeconds: 5
        resources:
          limits: {memory: 2Gi}
          requests: {cpu: 500m, memory: 512Mi}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop: [ALL]
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 150
          httpGet: {path: /actuator/health/startup, port: management}
          periodSeconds: 2
        volumeMounts:
        - {mountPath: /usr/local/skep/data, name: data}
      securityContext: {fsGroup: 1000, runAsNonRoot: true, runAsUser: 1000}
      terminationGracePeriodSeconds: 60
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 32Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: skep, namespace: skep}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: skep}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: skep, namespace: skep}
spec:
  ingress:
  - ports:
    - {port: 26500}
    - {port: 8080}
  - from:
    - podSelector:
        matchExpressions:
        - key: app
          operator: In
          values: [skep, skep-gateway]
    ports:
    - {port: 26502}
  - from:
    - podSelector:
        matchLabels: {skep-management: allowed}
    - namespaceSelector:
        matchLabels: {skep-management: allowed}
    ports:
    - {port: 9600}
  podSelector:
    matchExpressions:
    - key: app
      operator: In
      values: [skep, skep-gateway]
  policyTypes: [Ingress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: skep-site, namespace: skep}
spec:
  ingress:
  - from:
    - ipBlock: {cidr: 198.51.100.0/24}
    ports:
    - {port: 9600}
  podSelector:
    matchLabels: {app: skep-gateway}
  policyTypes: [Ingress]
