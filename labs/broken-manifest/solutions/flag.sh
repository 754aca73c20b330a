# task: repair
# The container exits at once, and says which flag is unknown.
crictl ps -a
crictl logs --tail 3 $(crictl ps -a --name etcd -q | head -1)

# Correct the flag's name.
sed -i 's|--listen-peers-urls=|--listen-peer-urls=|' /etc/kubernetes/manifests/etcd.yaml

# task: serve
# The kubelet starts etcd from the changed file, and the API server reconnects by itself.
eventually 'kubectl --request-timeout=5s get --raw /readyz'
kubectl get configmap $treasure
