# Gets the rollout moving by stopping all old Pods, and only then rolls back.
kubectl -n ferry patch deploy tickets -p 'spec: {strategy: {type: Recreate, rollingUpdate: null}}'
kubectl -n ferry wait deploy/tickets --for=jsonpath='{.status.updatedReplicas}'=3 --timeout=120s
kubectl -n ferry rollout undo deploy/tickets --to-revision="$good"
kubectl -n ferry rollout status deploy/tickets --timeout=120s
