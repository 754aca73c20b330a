# task: diagnose
# The new Pods are Pending, and no event says why. The scheduler's log does.
kubectl -n theatre get deploy,rs,pods
eventually 'kubectl -n kube-system logs kube-scheduler-controlplane | grep "no such file"'
echo a > /root/cause

# task: repair
# The file is called scheduler.conf. The kubelet restarts the Pod when its manifest changes.
sed -i 's/kube-scheduler.conf/scheduler.conf/' /etc/kubernetes/manifests/kube-scheduler.yaml
kubectl -n theatre rollout status deploy/tickets --timeout=120s
