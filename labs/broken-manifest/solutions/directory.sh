# task: repair
# Everything runs, but the cluster is empty: etcd has started afresh in another directory.
crictl ps
ls -d /var/lib/etcd*
grep -A1 hostPath /etc/kubernetes/manifests/etcd.yaml

# Mount the directory that has the data.
sed -i 's|path: /var/lib/etcd-data|path: /var/lib/etcd/|' /etc/kubernetes/manifests/etcd.yaml

# task: serve
# The kubelet starts etcd from the changed file.
eventually 'kubectl get configmap $treasure'

# The API server still serves lists from its old cache. Move its manifest away and back to
# restart it.
# optional: the checks read single objects, which don't come from the cache
mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
eventually '! pgrep -x kube-apiserver'
mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/

# Wait until it is ready.
eventually 'kubectl get --raw /readyz'
kubectl get configmaps
