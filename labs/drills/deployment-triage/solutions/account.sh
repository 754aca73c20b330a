# There is no Pod at all. The ReplicaSet says that its account doesn't exist.
kubectl -n $ns events --types=Warning
kubectl -n $ns set serviceaccount deploy/$app $app-runner
kubectl -n $ns rollout status deploy/$app --timeout=120s
