kubectl -n $ns create secret generic $app-login --from-literal=$key=t-$token
kubectl -n $ns create configmap $app-settings --from-env-file=/root/$app.env

# envFrom also takes the keys that are added later.
kubectl -n $ns patch deploy $app -p "spec: {template: {spec: {containers: [{name: nginx,
  envFrom: [{secretRef: {name: $app-login}}, {configMapRef: {name: $app-settings}}]}]}}}"
kubectl -n $ns rollout status deploy/$app --timeout=120s
