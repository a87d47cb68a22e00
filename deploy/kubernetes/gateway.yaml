# Gateways of their own, for as many clients as there may be. Brokers serve clients as well: this file can be left out, with the service's selector
# changed to {app: skep}.
apiVersion: v1
kind: Service
metadata:
  name: skep-gateway
spec:
  selector: {app: skep-gateway}
  ports:
    - {name: gateway, port: 26500}
    - {name: rest, port: 8080}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: skep-gateway
spec:
  replicas: 2
  selector:
    matchLabels: {app: skep-gateway}
  template:
    metadata:
      labels: {app: skep-gateway}
    spec:
      securityContext:
        runAsUser: 1000
        runAsNonRoot: true
      containers:
        - name: gateway
          image: skep
          args: [gateway]
          envFrom:
            - configMapRef: {name: skep}
            - secretRef: {name: skep-clients, optional: true}
          env:
            - name: ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS
              value: skep-0.skep:26502,skep-1.skep:26502,skep-2.skep:26502
            - {name: MANAGEMENT_SERVER_AUTHENTICATION_MODE, value: BASIC}
            - name: MANAGEMENT_SERVER_AUTHENTICATION_BASIC_USERS
              valueFrom:
                secretKeyRef: {name: skep-management, key: users}
          ports:
            - {name: gateway, containerPort: 26500}
            - {name: rest, containerPort: 8080}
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
            requests: {cpu: 250m, memory: 64Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
