# task: repair
# kubectl is no help, so ask the runtime for the API server's last words.
crictl ps -a --name kube-apiserver
crictl logs --tail 3 $(crictl ps -a --name kube-apiserver -q | head -1)

# Compare where it looks for etcd with where etcd listens.
grep -e --etcd-servers /etc/kubernetes/manifests/kube-apiserver.yaml
grep -e --listen-client-urls /etc/kubernetes/manifests/etcd.yaml

# etcd speaks only https. Any of its client URLs will do.
sed -i 's|--etcd-servers=.*|--etcd-servers=https://192.168.10.150:2379|' /etc/kubernetes/manifests/kube-apiserver.yaml

# task: serve
# The kubelet notices the changed file and starts a new Pod.
eventually 'kubectl get --raw /readyz'
kubectl get configmap $treasure
