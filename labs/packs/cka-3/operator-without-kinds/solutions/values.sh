# The chart leaves its CRDs out by default, and ClusterIssuers look for Secrets in the release's namespace.
helm list -A
helm repo add jetstack https://charts.jetstack.io
helm show values jetstack/cert-manager --version v1.18.2
helm upgrade $release jetstack/cert-manager -n cert-manager --version v1.18.2 --reuse-values \
  --set crds.enabled=true,clusterResourceNamespace=$vault
kubectl -n cert-manager rollout status deploy/cert-manager --timeout=120s
kubectl apply -f /opt/certificates/site.yaml
kubectl -n $space wait certificate/site --for=condition=Ready --timeout=120s
