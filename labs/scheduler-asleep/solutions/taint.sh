# task: diagnose
# The scheduler has looked at the new Pods, and found both nodes tainted.
eventually 'kubectl -n theatre get events | grep "untolerated taint"'
kubectl describe node node01
echo c > /root/cause

# task: repair
# The maintenance is over. The scheduler tries again as soon as the node changes.
kubectl taint node node01 maintenance-
kubectl -n theatre rollout status deploy/tickets --timeout=120s
