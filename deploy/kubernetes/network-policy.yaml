# Generated from deploy/helm/skep by tools/manifests.
# Port 9600 is open to labelled pods of this namespace, and to labelled namespaces:
#   kubectl label namespace monitoring skep-management=allowed
# Takes effect only with a network plugin that enforces policies. The kubelet's probes are not affected.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: skep
  labels:
    app: skep
    app.kubernetes.io/component: broker
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  podSelector:
    matchExpressions:
      - {key: app, operator: In, values: [skep, skep-gateway]}
  policyTypes: [Ingress]
  ingress:
    # Clients, from anywhere.
    - ports:
        - {port: 26500}
        - {port: 8080}
    # Replication and forwarded requests: brokers and gateways only.
    - from:
        - podSelector:
            matchExpressions:
              - {key: app, operator: In, values: [skep, skep-gateway]}
      ports:
        - {port: 26502}
    # The management API and metrics.
    - ports:
        - {port: 9600}
      from:
        - podSelector:
            matchLabels:
              skep-management: allowed
        - namespaceSelector:
            matchLabels:
              skep-management: allowed
