# task: diagnose
# The ReplicaSet wants three Pods, but can't create them.
eventually 'kubectl -n theatre describe rs | grep "exceeded quota"'
echo d > /root/cause

# task: repair
# The ReplicaSet tries again by itself, after a pause.
kubectl -n theatre patch quota seats -p 'spec: {hard: {pods: "10"}}'
kubectl -n theatre rollout status deploy/tickets --timeout=120s
