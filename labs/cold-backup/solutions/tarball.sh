# Move the whole manifest directory away.
mv /etc/kubernetes/manifests /root/manifests
mkdir /etc/kubernetes/manifests
eventually '! pgrep -x "etcd|kube-apiserver"'

# Copy the whole member directory, with its log and its database.
tar -czf /opt/member.tgz -C /var/lib/etcd member
tar -xzOf /opt/member.tgz member/snap/db > /opt/cold.db

# A plain database has no hash at its end.
etcdutl snapshot restore /opt/cold.db --skip-hash-check=true --data-dir=/var/lib/etcd-cold
sed -i '/hostPath/{n;s|path: /var/lib/etcd$|path: /var/lib/etcd-cold|}' /root/manifests/etcd.yaml
mv /root/manifests/*.yaml /etc/kubernetes/manifests/
eventually 'kubectl get --raw /readyz'
kubectl wait --for=condition=Available deployment/$app --timeout=60s
