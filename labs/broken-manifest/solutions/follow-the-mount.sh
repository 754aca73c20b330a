# task: repair
# The flags name paths in the container, so they can follow the mount.
sed -i 's|=/etc/kubernetes/pki/etcd/|=/etc/kubernetes/pki/etcd-certs/|' /etc/kubernetes/manifests/etcd.yaml

# task: serve
# The kubelet starts etcd from the changed file, and the API server reconnects by itself.
eventually 'kubectl --request-timeout=5s get --raw /readyz'
kubectl get configmap $treasure
