# The scheduler finds node01 unschedulable: somebody has left it cordoned.
kubectl -n $ns describe pods | tail
kubectl uncordon node01
kubectl -n $ns rollout status deploy/$app --timeout=120s
