# Generated from deploy/helm/skep by tools/manifests.
# Brokers serve clients as well: the Deployment can be left out, with the Service's selector changed to {app: skep}.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: skep-gateway
  labels:
    app: skep-gateway
    app.kubernetes.io/component: gateway
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  maxUnavailable: 1
  # Pods that wait for a quorum or a restore must not block the drain of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: skep-gateway}
---
apiVersion: v1
kind: Service
metadata:
  name: skep-gateway
  labels:
    app: skep-gateway
    app.kubernetes.io/component: gateway
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  selector: {app: skep-gateway}
  ports:
    - {name: gateway, port: 26500, targetPort: 26500}
    - {name: rest, port: 8080, targetPort: 8080}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: skep-gateway
  labels:
    app: skep-gateway
    app.kubernetes.io/component: gateway
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  replicas: 2
  selector:
    matchLabels: {app: skep-gateway}
  template:
    metadata:
      labels:
        app: skep-gateway
        app.kubernetes.io/component: gateway
        app.kubernetes.io/instance: skep
        app.kubernetes.io/name: skep
      annotations:
        checksum/config: ac76af8f5a9a2a47b3230f8f8a20b16c25bc980a517637d4c52ec3dacbb11a68
        prometheus.io/path: /actuator/prometheus
        prometheus.io/port: "9600"
        prometheus.io/scrape: "true"
    spec:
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
                  matchLabels: {app: skep-gateway}
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: skep-gateway}
      volumes:
        - {name: tmp, emptyDir: {}}
      containers:
        - name: gateway
          args: [gateway]
          image: skep:0.4.0
          imagePullPolicy: IfNotPresent
          envFrom:
            - configMapRef: {name: skep}
            - secretRef:
                name: skep-clients
                optional: true
          env:
            - name: ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS
              value: skep-0.skep:26502,skep-1.skep:26502,skep-2.skep:26502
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
              memory: 512Mi
            requests:
              cpu: 250m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
          ports:
            - {name: gateway, containerPort: 26500}
            - {name: rest, containerPort: 8080}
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
          # A pod leaves its Service only while it stops, and would refuse new connections meanwhile.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
