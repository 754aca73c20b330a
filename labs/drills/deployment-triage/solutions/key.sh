# The kubelet can't find a key in the Secret. Keys are case-sensitive.
kubectl -n $ns events --types=Warning
key=$(kubectl -n $ns describe secret database | awk -F: '/ bytes/ { print $1 }')
kubectl -n $ns patch deploy $app -p "spec: {template: {spec: {containers: [{name: web,
  env: [{name: DB_LOGIN, valueFrom: {secretKeyRef: {key: $key}}}]}]}}}"
kubectl -n $ns rollout status deploy/$app --timeout=120s
