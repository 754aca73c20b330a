# task: diagnose
# The ReplicaSet still wants one replica. Passing the number on is the controller manager's job.
kubectl -n theatre get deploy,rs,pods
eventually 'kubectl -n kube-system logs kube-controller-manager-controlplane | grep "unknown flag"'
echo b > /root/cause

# task: repair
# The kubelet restarts the Pod when its manifest changes.
sed -i 's/--leader-election/--leader-elect/' /etc/kubernetes/manifests/kube-controller-manager.yaml
kubectl -n theatre rollout status deploy/tickets --timeout=120s
