# task: repair
# The container exits at once: it can't see a file that does exist on the node.
crictl ps -a
crictl logs --tail 3 $(crictl ps -a --name etcd -q | head -1)
grep -A4 volumeMounts /etc/kubernetes/manifests/etcd.yaml

# Mount the directory where the flags expect it.
sed -i 's|mountPath: /etc/kubernetes/pki/etcd-certs|mountPath: /etc/kubernetes/pki/etcd|' /etc/kubernetes/manifests/etcd.yaml

# task: serve
# The kubelet starts etcd from the changed file, and the API server reconnects by itself.
eventually 'kubectl --request-timeout=5s get --raw /readyz'
kubectl get configmap $treasure
