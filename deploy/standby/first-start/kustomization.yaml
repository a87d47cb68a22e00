# The first primary, until its standby follows it; then apply ../site to it as well.
# Never use it to rebuild a site: its empty brokers would wait for a restore, and not become a standby.
#   kubectl --context east apply --kustomize deploy/standby/first-start
# Brokers that already run read the new settings after
#   kubectl --context east --namespace skep rollout restart statefulset/skep
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: skep
resources:
  - ../../kubernetes
  - entry.yaml
patches:
  - patch: |
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: skep}
      data:
        ZEEBE_BROKER_DATA_BACKUP_CONTINUOUS: "true"
        # The standby verifies itself at each backup. Choose a retention: docs/guides/backup/schedule.md.
        ZEEBE_BROKER_DATA_BACKUP_SCHEDULE: PT1H
