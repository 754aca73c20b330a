# task: strategy
# The strategy is not part of the template, so this starts no rollout.
kubectl -n ferry patch deploy tickets -p 'spec: {strategy: {rollingUpdate: {maxUnavailable: 0%, maxSurge: 1}}}'

# task: undo
# Copy the Pod spec from the ReplicaSet that still has ready Pods. The controller reuses it.
spec=$(kubectl -n ferry get replicasets -o jsonpath='{.items[?(@.status.readyReplicas)].spec.template.spec}')
kubectl -n ferry patch deploy tickets --type=merge -p '{"spec": {"template": {"spec": '"$spec"'}}}'
kubectl -n ferry rollout status deploy/tickets --timeout=120s
