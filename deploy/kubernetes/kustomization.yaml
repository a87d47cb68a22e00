# kubectl apply --kustomize deploy/kubernetes
# The pods wait for the credentials of the management API, which have no default:
#   kubectl --namespace skep create secret generic skep-management --from-literal=users="admin:$(openssl rand -hex 24)"
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: skep
resources:
  - namespace.yaml
  - configuration.yaml
  - network-policy.yaml
  - brokers.yaml
  - gateway.yaml
