# Save what the restore will take away.
cd /etc/kubernetes/pki/etcd
etcdctl --cacert ca.crt --cert server.crt --key server.key snapshot save /opt/backups/before-restore.db
data=$(kubectl get configmap $kept -o jsonpath='{.data}')

# Stop the control plane, so that no component remembers the present state.
mkdir /root/manifests
mv /etc/kubernetes/manifests/*.yaml /root/manifests/
eventually '! pgrep -x etcd && ! pgrep -x kube-apiserver'

# Only the volume's path on the node changes.
etcdutl snapshot restore /opt/backups/nightly.db --data-dir /var/lib/$directory
sed -i "s,path: /var/lib/etcd$,path: /var/lib/$directory," /root/manifests/etcd.yaml
mv /root/manifests/*.yaml /etc/kubernetes/manifests/
eventually 'kubectl get --raw /readyz'
kubectl patch configmap $kept -p "data: $data"
