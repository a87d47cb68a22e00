# Generated from deploy/helm/skep by tools/manifests.
# Replace 198.51.100.0/24, twice, with the proxy's addresses.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: skep-site
  labels:
    app: skep-gateway
    app.kubernetes.io/component: gateway
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  podSelector:
    matchLabels: {app: skep-gateway}
  policyTypes: [Ingress]
  ingress:
    - from:
        - ipBlock: {cidr: "198.51.100.0/24"}
      ports:
        - {port: 9600}
---
# The site's address for the proxy in front of both sites. The proxy checks /actuator/health/active.
# Do not make that a readiness probe: a standby would serve no reads, and its rolling updates would never finish.
apiVersion: v1
kind: Service
metadata:
  name: skep-site
  labels:
    app: skep-gateway
    app.kubernetes.io/component: gateway
    app.kubernetes.io/instance: skep
    app.kubernetes.io/name: skep
spec:
  type: LoadBalancer
  loadBalancerSourceRanges:
    - 198.51.100.0/24
  # Preserves the source address for the network policy.
  externalTrafficPolicy: Local
  selector: {app: skep-gateway}
  ports:
    - {name: gateway, port: 26500}
    - {name: rest, port: 8080}
    - {name: management, port: 9600}
