kubectl label node node01 $key=$value

# The Pod needs a toleration for the node's taint.
taint=$(kubectl get node node01 -o jsonpath='{.spec.taints[0].key}')
kubectl -n $ns patch deploy $app -p "spec: {template: {spec: {
  nodeSelector: {$key: $value},
  tolerations: [{key: $taint, operator: Exists}]}}}"
kubectl -n $ns rollout status deploy/$app --timeout=120s
