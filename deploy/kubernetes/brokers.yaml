# Generated from deploy/helm/skep by tools/manifests.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: skep
  labels:
    app: skep
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  maxUnavailable: 1
  # Pods that wait for a quorum or a restore must not block the drain of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: skep}
---
apiVersion: v1
kind: Service
metadata:
  name: skep
  labels:
    app: skep
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
    skep-metrics: skep
spec:
  clusterIP: None
  # Brokers find one another before they are ready: a partition is ready when it has a leader.
  publishNotReadyAddresses: true
  selector: {app: skep}
  ports:
    - {name: internal, port: 26502}
    - {name: management, port: 9600}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: skep
  labels:
    app: skep
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
  annotations:
    checksum/claims: e98e39239533dbb5f61e871df83acc652b7c41c483c158652a9802eb318cce86
spec:
  serviceName: skep
  replicas: 3
  # All at once: the first alone has no majority and would never get ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: skep}
  template:
    metadata:
      labels:
        app: skep
        app.kubernetes.io/component: broker
        app.kubernetes.io/instance: skep
        app.kubernetes.io/name: skep
      annotations:
        checksum/config: efd2234c69aef2d60403c89c49f1d1e275d2d77434b2393b271b6ac2ec2b1e60
        prometheus.io/path: /actuator/prometheus
        prometheus.io/port: "9600"
        prometheus.io/scrape: "true"
    spec:
      # Longer than writing back what is in memory takes.
      terminationGracePeriodSeconds: 60
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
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
      volumes:
        - {name: tmp, emptyDir: {}}
      containers:
        - name: broker
          args: [broker]
          image: skep:0.4.0
          imagePullPolicy: IfNotPresent
          envFrom:
            - configMapRef: {name: skep}
            - secretRef:
                name: skep-s3
            - secretRef:
                name: skep-clients
                optional: true
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: ZEEBE_BROKER_CLUSTER_NODEID
              value: $(POD_NAME)
            - name: ZEEBE_BROKER_NETWORK_ADVERTISEDHOST
              value: $(POD_NAME).skep
            - name: MANAGEMENT_SERVER_AUTHENTICATION_MODE
              value: BASIC
            - name: MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS
              valueFrom:
                secretKeyRef:
                  key: users
                  name: skep-management
            - name: ZEEBE_BROKER_CLUSTER_SECRET
              valueFrom:
                secretKeyRef:
                  key: secret
                  name: skep-cluster
            - name: SKEP_DEFAULT_ADDRESS
              value: 0.0.0.0
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: data, mountPath: /usr/local/skep/data}
          ports:
            - {name: gateway, containerPort: 26500}
            - {name: rest, containerPort: 8080}
            - {name: internal, containerPort: 26502}
            - {name: management, containerPort: 9600}
          livenessProbe:
            httpGet: {path: /actuator/health/liveness, port: management, scheme: HTTP}
            failureThreshold: 6
            periodSeconds: 10
            successThreshold: 1
            timeoutSeconds: 10
          readinessProbe:
            httpGet: {path: /actuator/health/readiness, port: management, scheme: HTTP}
            failureThreshold: 3
            periodSeconds: 5
            successThreshold: 1
            timeoutSeconds: 1
          startupProbe:
            httpGet: {path: /actuator/health/startup, port: management, scheme: HTTP}
            failureThreshold: 150
            periodSeconds: 2
            successThreshold: 1
            timeoutSeconds: 1
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 32Gi
