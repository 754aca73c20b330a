# The scheduler runs, but its connections are refused: the API server's port is 6443.
eventually 'kubectl -n kube-system logs kube-scheduler-controlplane | grep 6433'
sed -i s/:6433/:6443/ /etc/kubernetes/scheduler.conf

# It reads that file only when it starts. The kubelet replaces a container that has stopped.
crictl stop $(crictl ps --name kube-scheduler -q)
kubectl -n $space rollout status deploy/$app --timeout=120s
