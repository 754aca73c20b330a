kubectl -n $ns create secret generic $app-login --from-literal=$key=t-$token
kubectl -n $ns create configmap $app-settings --from-env-file=/root/$app.env

# Each key becomes a variable that refers to it.
kubectl -n $ns set env deploy/$app --from=secret/$app-login
kubectl -n $ns set env deploy/$app --from=configmap/$app-settings
kubectl -n $ns rollout status deploy/$app --timeout=120s
