# Generated from deploy/helm/skep by tools/manifests.
# A dry run of restore.yaml. It uses no broker's volume, so run it before any volume is deleted:
#   sed 's/BACKUP_ID/7/' deploy/kubernetes/restore-check.yaml | kubectl --namespace skep apply --filename -
#   kubectl --namespace skep wait --for=condition=complete --timeout=1h job/skep-restore-check
#   kubectl --namespace skep logs job/skep-restore-check
#   kubectl --namespace skep delete job skep-restore-check
# It checks the partitions of broker 0. With fewer replicas than brokers, repeat it for each node id.
apiVersion: batch/v1
kind: Job
metadata:
  name: skep-restore-check
  labels:
    app: skep-restore-check
    app.kubernetes.io/component: restore-check
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        app: skep-restore-check
        app.kubernetes.io/component: restore-check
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
      volumes:
        - {name: tmp, emptyDir: {}}
        - emptyDir: {}
          name: data
      containers:
        - name: restore
          args: [restore, --dry-run, "--backupId=BACKUP_ID"]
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
