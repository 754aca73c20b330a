# task: workload
# Create something worth keeping.
kubectl create deployment before --image=nginx --replicas=2
kubectl rollout status deployment/before --timeout=60s

# task: snapshot
# etcd wants a certificate from its own CA. etcdctl can take its settings from the environment.
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 \
  ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt \
  ETCDCTL_CERT=/etc/kubernetes/pki/etcd/healthcheck-client.crt \
  ETCDCTL_KEY=/etc/kubernetes/pki/etcd/healthcheck-client.key
# Without a timeout, it waits forever if nothing answers.
etcdctl --command-timeout=30s snapshot save /opt/etcd-backup.db

# Never trust a backup that you haven't checked. etcdutl reads the file, without a server.
etcdutl snapshot status /opt/etcd-backup.db -w table

# task: change
# The snapshot is safe, so make the change.
kubectl delete deployment before
kubectl create deployment after --image=nginx --replicas=2
kubectl rollout status deployment/after --timeout=60s

# task: restore
# Nothing may read or write during the restore: stop the API server and etcd.
mv /etc/kubernetes/manifests/kube-apiserver.yaml /etc/kubernetes/manifests/etcd.yaml /root/
eventually '! pgrep -x "etcd|kube-apiserver"'

# Restore the snapshot into a new directory, which leaves the old one as a way back.
etcdutl snapshot restore /opt/etcd-backup.db --data-dir /var/lib/etcd-restore

# Point the volume etcd-data at the new directory. In an editor, change only its hostPath.
sed -i 's|path: /var/lib/etcd$|path: /var/lib/etcd-restore|' /root/etcd.yaml

# The kubelet starts both Pods when their manifests are back.
mv /root/etcd.yaml /root/kube-apiserver.yaml /etc/kubernetes/manifests/
eventually 'kubectl get --raw /readyz'

# task: outcome
# The API server started after the restore, so even its lists show the restored state.
kubectl wait --for=condition=Available deployment/before --timeout=60s
kubectl get deployments
