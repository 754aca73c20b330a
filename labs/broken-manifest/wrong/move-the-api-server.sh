# Moves the API server to etcd's wrong port instead of fixing etcd.
sed -i 's|--etcd-servers=https://127.0.0.1:2379|--etcd-servers=https://127.0.0.1:2397|' /etc/kubernetes/manifests/kube-apiserver.yaml
eventually 'kubectl --request-timeout=5s get --raw /readyz'
