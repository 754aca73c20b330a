# task: repair
# etcd has no running container: the kubelet can't parse the file, and its log names the line.
crictl ps -a
journalctl -u kubelet --no-pager -n 20
head -15 /etc/kubernetes/manifests/etcd.yaml

# Put the missing colon back.
sed -i 's|^  containers$|  containers:|' /etc/kubernetes/manifests/etcd.yaml

# task: serve
# The kubelet starts etcd from the changed file, and the API server reconnects by itself.
eventually 'kubectl --request-timeout=5s get --raw /readyz'
kubectl get configmap $treasure
