# task: undo
# The last revision that worked is the one whose ReplicaSet still has ready Pods.
kubectl -n ferry get replicasets
kubectl -n ferry describe replicasets | grep -E '^Name:|/revision:'

# That is revision 3. Without the number, undo would go back to one that failed too.
kubectl -n ferry rollout undo deploy/tickets --to-revision=3
kubectl -n ferry rollout status deploy/tickets --timeout=120s

# task: strategy
# Start a new Pod before stopping an old one. Use numbers: percentages grow with the replicas.
kubectl -n ferry patch deploy tickets -p "spec: {strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: $surge}}}"
