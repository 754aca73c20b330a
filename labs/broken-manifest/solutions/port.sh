# task: repair
# etcd runs, but the API server can't reach it.
crictl ps -a
crictl logs --tail 3 $(crictl ps -a --name kube-apiserver -q | head -1)
grep -e --etcd-servers /etc/kubernetes/manifests/kube-apiserver.yaml
grep -e --listen-client-urls /etc/kubernetes/manifests/etcd.yaml

# Listen on the port that the API server and all other clients use.
sed -i 's|127.0.0.1:2397|127.0.0.1:2379|' /etc/kubernetes/manifests/etcd.yaml

# task: serve
# The kubelet starts etcd from the changed file, and the API server reconnects by itself.
eventually 'kubectl --request-timeout=5s get --raw /readyz'
kubectl get configmap $treasure
