# Generated from deploy/helm/skep by tools/manifests.
# The first primary, until its standby follows it; then apply ../site to it as well.
# Never use it to rebuild a site: its empty brokers would wait for a restore, and not become a standby.
#   kubectl --context east apply --kustomize deploy/standby/first-start
# The standby verifies itself at each backup. Choose a retention: docs/guides/backup/schedule.md.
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
        ZEEBE_BROKER_DATA_BACKUP_SCHEDULE: "PT1H"
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: skep}
      spec:
        template:
          metadata:
            annotations:
              checksum/config: 6f93808773ea775d2863d5339703abf2a924d54cc4cecdfc40fbc4a44a289ca4
