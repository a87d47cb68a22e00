# Generated from deploy/helm/skep by tools/manifests.
# Rebuilds the data of all brokers from a backup, one job for each. Not part of the kustomization: it is run when all is lost.
# If an overlay sets the brokers' image, set it here too.
# Never run it while another site is the primary: a restore fences nobody. To rebuild one of two sites, apply deploy/standby/site.
# First run restore-check.yaml with the same backup or time, and continue only if it succeeds.
#   kubectl --namespace skep scale statefulset skep --replicas=0     (and wait until no pod is left)
#   kubectl --namespace skep delete pvc data-skep-0 data-skep-1 data-skep-2
#   sed "s/BACKUP_ID/7/; s/NONCE/$(date +%s)/" deploy/kubernetes/restore.yaml | kubectl --namespace skep apply --filename -
# or for the state at a time
#   sed "s/backupId=BACKUP_ID/to=2026-12-18T13:03:07Z/; s/NONCE/$(date +%s)/" deploy/kubernetes/restore.yaml | kubectl --namespace skep apply --filename -
#   kubectl --namespace skep wait --for=condition=complete --timeout=1h job --selector=app=skep-restore
#   kubectl --namespace skep get pods --selector=app=skep-restore --output=wide     (expect three different nodes)
#   kubectl --namespace skep delete job --selector=app=skep-restore
#   kubectl --namespace skep scale statefulset skep --replicas=3
# A job that fails is tried again, and says why in its log. One that runs twice changes nothing.
# The nonce makes jobs fail on the volumes of an earlier restore. To create one job again, give it the others' nonce.
# A volume may be bound to the node or zone of its first pod, so the jobs are spread like the brokers.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-skep-0
  labels:
    app: skep
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
spec:
  accessModes: ["ReadWriteOnce"]
  resources:
    requests:
      storage: 32Gi
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-skep-1
  labels:
    app: skep
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
spec:
  accessModes: ["ReadWriteOnce"]
  resources:
    requests:
      storage: 32Gi
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-skep-2
  labels:
    app: skep
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
spec:
  accessModes: ["ReadWriteOnce"]
  resources:
    requests:
      storage: 32Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: skep-restore-0
  labels:
    app: skep-restore
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        app: skep-restore
        app.kubernetes.io/component: broker
        app.kubernetes.io/instance: skep
        app.kubernetes.io/name: skep
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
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
                  matchLabels: {app: skep-restore}
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: skep-restore}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: data
          persistentVolumeClaim:
            claimName: data-skep-0
      containers:
        - name: restore
          args: [restore, "--backupId=BACKUP_ID", "--nonce=NONCE"]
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
            - name: ZEEBE_BROKER_CLUSTER_NODEID
              value: "0"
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
---
apiVersion: batch/v1
kind: Job
metadata:
  name: skep-restore-1
  labels:
    app: skep-restore
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        app: skep-restore
        app.kubernetes.io/component: broker
        app.kubernetes.io/instance: skep
        app.kubernetes.io/name: skep
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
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
                  matchLabels: {app: skep-restore}
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: skep-restore}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: data
          persistentVolumeClaim:
            claimName: data-skep-1
      containers:
        - name: restore
          args: [restore, "--backupId=BACKUP_ID", "--nonce=NONCE"]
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
            - name: ZEEBE_BROKER_CLUSTER_NODEID
              value: "1"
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
---
apiVersion: batch/v1
kind: Job
metadata:
  name: skep-restore-2
  labels:
    app: skep-restore
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        app: skep-restore
        app.kubernetes.io/component: broker
        app.kubernetes.io/instance: skep
        app.kubernetes.io/name: skep
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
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
                  matchLabels: {app: skep-restore}
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: skep-restore}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: data
          persistentVolumeClaim:
            claimName: data-skep-2
      containers:
        - name: restore
          args: [restore, "--backupId=BACKUP_ID", "--nonce=NONCE"]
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
            - name: ZEEBE_BROKER_CLUSTER_NODEID
              value: "2"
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
