# The last 32 bytes of a snapshot are the SHA-256 of everything before them.
for file in /backup/*.db; do
  size=$(stat -c %s $file)
  stored=$(tail -c 32 $file | od -An -tx1 | tr -d ' \n')
  computed=$(head -c $((size - 32)) $file | sha256sum | cut -d' ' -f1)
  [ "$stored" = "$computed" ] && echo "$(etcdutl snapshot status $file | cut -d, -f2) $file" >> /tmp/whole
done
newest=$(sort -n /tmp/whole | tail -1 | awk '{ print $2 }')
echo $newest > /root/newest.txt
cat /tmp/whole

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
