# task: repair
# 0.0.0.0 covers both the loopback address and the node's.
sed -i 's|--listen-client-urls=.*|--listen-client-urls=https://0.0.0.0:2379|' /etc/kubernetes/manifests/etcd.yaml

# task: serve
# The kubelet starts etcd from the changed file, and the API server reconnects by itself.
eventually 'kubectl --request-timeout=5s get --raw /readyz'
kubectl get configmap $treasure
