# task: copy
# A static Pod stops when its manifest is gone. Stop the API server too: it needs etcd.
mv /etc/kubernetes/manifests/kube-apiserver.yaml /etc/kubernetes/manifests/etcd.yaml /root/
eventually '! pgrep -x "etcd|kube-apiserver"'

# etcd wrote everything to its database as it shut down, so the copy is complete.
cp /var/lib/etcd/member/snap/db /opt/cold.db
etcdutl snapshot status /opt/cold.db -w table

# task: restore
# A copied database has no hash at its end, so there is none to check.
etcdutl snapshot restore /opt/cold.db --skip-hash-check --data-dir=/var/lib/etcd-cold

# Point the volume etcd-data at the new directory. In an editor, change only its hostPath.
sed -i 's|path: /var/lib/etcd$|path: /var/lib/etcd-cold|' /root/etcd.yaml

# The kubelet starts both Pods when their manifests are back.
mv /root/etcd.yaml /root/kube-apiserver.yaml /etc/kubernetes/manifests/
eventually 'kubectl get --raw /readyz'
kubectl wait --for=condition=Available deployment/$app --timeout=60s
kubectl get configmap $last
