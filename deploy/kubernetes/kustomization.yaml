# kubectl apply --kustomize deploy/kubernetes
# The pods wait for three Secrets. They are not among the resources, since every apply would reset them:
#   kubectl --namespace skep create secret generic skep-s3 \
#     --from-literal=ZEEBE_BROKER_DATA_BACKUP_S3_ACCESSKEY=... --from-literal=ZEEBE_BROKER_DATA_BACKUP_S3_SECRETKEY=...
#   kubectl --namespace skep create secret generic skep-management --from-literal=users="admin:$(openssl rand -hex 24)"
#   kubectl --namespace skep create secret generic skep-cluster --from-literal=secret="$(openssl rand -hex 32)"
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: skep
resources:
  - namespace.yaml
  - configuration.yaml
  - network-policy.yaml
  - brokers.yaml
  - gateway.yaml
