# Brokers and gateways find one another by the service skep.
apiVersion: v1
kind: Service
metadata:
  name: skep
spec:
  clusterIP: None
  # Brokers find one another before they are ready: a partition is ready when it has a leader.
  publishNotReadyAddresses: true
  selector: {app: skep}
  ports:
    - {name: internal, port: 26502}
    - {name: management, port: 9600}
---
# Of three replicas two must be there.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: skep
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: skep}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: skep
spec:
  serviceName: skep
  replicas: 3
  # All at once: the first alone has no majority and would never get ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: skep}
  template:
    metadata:
      labels: {app: skep}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9600"
        prometheus.io/path: /actuator/prometheus
    spec:
      securityContext:
        runAsUser: 1000
        runAsNonRoot: true
        fsGroup: 1000
      # Longer than writing back what is in memory takes.
      terminationGracePeriodSeconds: 60
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: skep}
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: skep}
      containers:
        - name: broker
          image: skep
          args: [broker]
          envFrom:
            - configMapRef: {name: skep}
            - secretRef: {name: skep-s3}
            - secretRef: {name: skep-clients, optional: true}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # The number behind the last dash counts: skep-0, skep-1, skep-2.
            - name: ZEEBE_BROKER_CLUSTER_NODEID
              value: $(POD_NAME)
            - name: ZEEBE_BROKER_NETWORK_ADVERTISEDHOST
              value: $(POD_NAME).skep
            - {name: MANAGEMENT_SERVER_AUTHENTICATION_MODE, value: BASIC}
            - name: MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS
              valueFrom:
                secretKeyRef: {name: skep-management, key: users}
          ports:
            - {name: gateway, containerPort: 26500}
            - {name: rest, containerPort: 8080}
            - {name: internal, containerPort: 26502}
            - {name: management, containerPort: 9600}
          startupProbe:
            httpGet: {path: /actuator/health/startup, port: management}
            periodSeconds: 2
            failureThreshold: 150
          readinessProbe:
            httpGet: {path: /actuator/health/readiness, port: management}
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /actuator/health/liveness, port: management}
            timeoutSeconds: 10
            periodSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /usr/local/skep/data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 32Gi
