# task: save
# etcd's manifest says where it listens, and which certificates it uses.
grep -E 'listen-client|cert-file|key-file|trusted-ca' /etc/kubernetes/manifests/etcd.yaml

# Only the running member can make a consistent copy, and it wants a certificate from its own CA.
etcdctl --endpoints=https://127.0.0.1:2379 \
  --cacert=/etc/kubernetes/pki/etcd/ca.crt \
  --cert=/etc/kubernetes/pki/etcd/server.crt \
  --key=/etc/kubernetes/pki/etcd/server.key \
  snapshot save /opt/etcd-backup.db

# task: status
# etcdutl reads only the file, so it needs no endpoint and no certificate.
etcdutl snapshot status /opt/etcd-backup.db -w table | tee /root/status.txt
