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
  labels: {app: skep-restore-check}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app: skep-restore-check}
    spec:
      restartPolicy: Never
      securityContext:
        runAsUser: 1000
        runAsNonRoot: true
        fsGroup: 1000
      containers:
        - name: restore
          image: skep
          args: [restore, --dry-run, --backupId=BACKUP_ID]
          envFrom:
            - configMapRef: {name: skep}
            - secretRef: {name: skep-s3}
            - secretRef: {name: skep-clients, optional: true}
          env:
            - {name: ZEEBE_BROKER_CLUSTER_NODEID, value: "0"}
          volumeMounts:
            - {name: data, mountPath: /usr/local/skep/data}
      volumes:
        - name: data
          emptyDir: {}
