# Gets the replicas running without a scheduler.
echo a > /root/cause
kubectl -n theatre patch deploy tickets -p 'spec: {template: {spec: {nodeName: node01}}}'
kubectl -n theatre rollout status deploy/tickets --timeout=120s
