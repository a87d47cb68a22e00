# Generated from deploy/helm/skep by tools/manifests.
# Either site of a primary and its standby, each in its own Kubernetes cluster:
#   kubectl --context west apply --kustomize deploy/standby/site
# Brokers with empty volumes start as a standby, so the first primary begins with ../first-start.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: skep
resources:
  - ../first-start
patches:
  - patch: |
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: skep}
      data:
        ZEEBE_BROKER_STANDBY_ENABLED: "true"
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: skep}
      spec:
        template:
          metadata:
            annotations:
              checksum/config: 24bfe7c5f4c35c5198de20c8187a82dc678f0cc63846ba9a1c71cc4c3298ce21
