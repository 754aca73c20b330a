# Create something worth keeping.
kubectl create deploy before --image=nginx --replicas=2
kubectl wait --for=condition=Available deploy/before --timeout=60s
kubectl get deploy

# Save a snapshot of the running member. The manifest lists the certificates.
sudo cat /etc/kubernetes/manifests/etcd.yaml
sudo -i ETCDCTL_API=3 etcdctl --endpoints=https://127.0.0.1:2379  \
  --cacert=/etc/kubernetes/pki/etcd/ca.crt    \
  --cert=/etc/kubernetes/pki/etcd/server.crt  \
  --key=/etc/kubernetes/pki/etcd/server.key   \
  snapshot save /opt/etcd-backup.db

# Never trust a backup that you haven't checked.
# optional: 3.5 uses API 3 by default
export ETCDCTL_API=3
sudo etcdctl --write-out=table snapshot status /opt/etcd-backup.db

# Make the change.
kubectl delete deploy before
kubectl create deploy after --image=nginx --replicas=2
kubectl wait --for=condition=Available deploy/after --timeout=60s
kubectl get deploy

# Restore the snapshot into a new directory.
# optional: on the first try, it doesn't exist
sudo rm -rf /var/lib/etcd-restore

# The restored directory belongs to a new member.
sudo ETCDCTL_API=3 etcdctl snapshot restore /opt/etcd-backup.db --data-dir=/var/lib/etcd-restore

# Point the static Pod's volume there. In an editor, change only this path.
sudo sed -i '/hostPath/{n;s|path: /var/lib/etcd$|path: /var/lib/etcd-restore|}' /etc/kubernetes/manifests/etcd.yaml

# The kubelet restarts etcd, and the API server reconnects.
eventually 'kubectl get deploy before'

# Lists may still show the old state: the API server answers them from a cache that waits
# for revisions the restored etcd hasn't reached yet. After a restart, it reads etcd again.
kubectl get deploy
mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
eventually '! pgrep -x kube-apiserver'

# Move it back.
mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/
eventually 'kubectl get --raw /readyz'
kubectl get deploy
