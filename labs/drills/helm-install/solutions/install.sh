# Without --version, Helm would take the newest chart.
helm install $release nginx --repo https://charts.bitnami.com/bitnami --version $version \
  -n $ns --create-namespace --set service.type=ClusterIP,service.ports.http=$port
kubectl -n $ns rollout status deploy/$release-nginx --timeout=120s
