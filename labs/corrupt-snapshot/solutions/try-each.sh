# task: find
# Only a restore verifies the checksum, so try each file with a directory to throw away.
# Note the status of those that pass: hash, revision, number of keys and size.
for file in /backup/*.db; do
  etcdutl snapshot restore $file --data-dir=/tmp/try$file &&
    echo "$file, $(etcdutl snapshot status $file)" >> /tmp/intact
done
cat /tmp/intact

# The newest of them has the highest revision.
sort -t, -k3 -n /tmp/intact | tail -1 | cut -d, -f1 | tee /root/newest.txt

# task: restore
# Stop the API server and etcd, so that nothing keeps the old state in a cache.
mv /etc/kubernetes/manifests/kube-apiserver.yaml /etc/kubernetes/manifests/etcd.yaml /root/
eventually '! pgrep -x "etcd|kube-apiserver"'

# Restore the intact snapshot whose path you wrote down.
etcdutl snapshot restore $(cat /root/newest.txt) --data-dir=/var/lib/etcd-restored

# Point the volume etcd-data at the new directory. In an editor, change only its hostPath.
sed -i 's|path: /var/lib/etcd$|path: /var/lib/etcd-restored|' /root/etcd.yaml

# The kubelet starts both Pods when their manifests are back.
mv /root/etcd.yaml /root/kube-apiserver.yaml /etc/kubernetes/manifests/
eventually 'kubectl get --raw /readyz'
kubectl get configmaps
