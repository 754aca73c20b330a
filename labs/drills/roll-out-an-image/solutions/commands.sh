# There is only one container, so its name doesn't matter.
kubectl -n $ns set image deploy/$app "*=nginx:$tag"

# The controller copies the annotation to the current revision.
kubectl -n $ns annotate deploy/$app kubernetes.io/change-cause=ticket-$change
kubectl -n $ns scale deploy/$app --replicas=$replicas
kubectl -n $ns rollout status deploy/$app --timeout=120s
