# task: diagnose
# The volume has 2G, or 2,000,000,000 bytes. The claim asks for 2Gi, which is 7% more.
kubectl get pv photos -o yaml
kubectl -n $space get pvc gallery -o yaml
echo b > /root/cause

# task: repair
# A volume's size can be edited, and the scheduler tries again at once.
kubectl patch pv photos -p 'spec: {capacity: {storage: 2Gi}}'
kubectl -n $space rollout status deploy/gallery --timeout=120s
