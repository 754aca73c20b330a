# The last revision that worked is the one that still has ready Pods.
kubectl -n ferry rollout history deploy/tickets
revision=$(kubectl -n ferry get replicasets \
  -o jsonpath='{.items[?(@.status.readyReplicas)].metadata.annotations.deployment\.kubernetes\.io/revision}')
kubectl -n ferry rollout undo deploy/tickets --to-revision="$revision"

# From now on, start a new Pod before stopping an old one.
kubectl -n ferry patch deploy tickets -p "spec: {strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: $surge}}}"
kubectl -n ferry rollout status deploy/tickets --timeout=120s
