# Move the whole manifest directory away.
mv /etc/kubernetes/manifests /root/manifests
mkdir /etc/kubernetes/manifests
for attempt in $(seq 300); do pgrep -x etcd >/dev/null || pgrep -x kube-apiserver >/dev/null || break; sleep 0.1; done

# Copy the whole member directory, with its log and its database.
tar -czf /opt/member.tgz -C /var/lib/etcd member
tar -xzOf /opt/member.tgz member/snap/db > /opt/cold.db

# A plain database has no hash at its end.
etcdutl snapshot restore /opt/cold.db --skip-hash-check=true --data-dir=/var/lib/etcd-cold
sed -i '/hostPath/{n;s|path: /var/lib/etcd$|path: /var/lib/etcd-cold|}' /root/manifests/etcd.yaml
mv /root/manifests/*.yaml /etc/kubernetes/manifests/
for attempt in $(seq 300); do kubectl get --raw /readyz >/dev/null 2>&1 && break; sleep 0.1; done
kubectl wait --for=condition=Available deployment/$app --timeout=60s
