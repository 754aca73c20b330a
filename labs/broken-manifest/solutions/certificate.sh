# task: repair
# The container exits at once, and says which file is missing.
crictl ps -a
crictl logs --tail 3 $(crictl ps -a --name etcd -q | head -1)
ls /etc/kubernetes/pki/etcd

# Name the certificate that belongs to server.key.
sed -i 's|etcd/etcd-server.crt|etcd/server.crt|' /etc/kubernetes/manifests/etcd.yaml

# task: serve
# The kubelet starts etcd from the changed file, and the API server reconnects by itself.
eventually 'kubectl --request-timeout=5s get --raw /readyz'
kubectl get configmap $treasure
