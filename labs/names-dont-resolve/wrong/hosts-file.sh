# Puts the one name into the Pod's /etc/hosts.
address=$(kubectl -n weather get service "$store" -o jsonpath='{.spec.clusterIP}')
kubectl -n weather patch deploy collector \
  -p "spec: {template: {spec: {hostAliases: [{ip: $address, hostnames: [$store]}]}}}"
kubectl -n weather rollout status deploy/collector --timeout=120s
