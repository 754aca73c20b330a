# etcd's Pod is named after its node, and sees the certificates at the same paths as the node.
etcdctl="kubectl -n kube-system exec etcd-controlplane -- etcdctl
  --endpoints=https://127.0.0.1:2379
  --cacert=/etc/kubernetes/pki/etcd/ca.crt
  --cert=/etc/kubernetes/pki/etcd/server.crt
  --key=/etc/kubernetes/pki/etcd/server.key"

# task: look
# The columns are the ID, status, name, peer URL and client URL.
$etcdctl member list | tee /tmp/members

# The columns begin with the endpoint, ID, version and size; `-w table` adds headings.
$etcdctl endpoint status | tee /tmp/status

# Copy the values into the file. The only member of a cluster is also its leader.
cat > /root/answers.txt <<END
version: $(cut -d, -f3 /tmp/status)
id: $(cut -d, -f1 /tmp/members)
peers: $(cut -d, -f4 /tmp/members)
leader: $(cut -d, -f3 /tmp/members)
size: $(cut -d, -f4 /tmp/status)
END

# task: snapshot
# Only files in a mounted directory reach the node. The data directory is one.
grep -A3 -E 'volumeMounts|hostPath' /etc/kubernetes/manifests/etcd.yaml
$etcdctl snapshot save /var/lib/etcd/$file.db
ls -l /var/lib/etcd
