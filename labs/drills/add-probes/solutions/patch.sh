# In kubectl edit, you would add the same two lines to the container.
kubectl -n $ns patch deploy $app -p "spec: {template: {spec: {containers: [{name: web,
  readinessProbe: {httpGet: {path: /$path, port: $port}, periodSeconds: $period},
  livenessProbe: {tcpSocket: {port: $port}, initialDelaySeconds: $delay}}]}}}"
kubectl -n $ns rollout status deploy/$app --timeout=120s
