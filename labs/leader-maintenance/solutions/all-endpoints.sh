# Tell etcdctl where the three members are, and which certificates to use.
export ETCDCTL_ENDPOINTS=https://192.168.10.150:2379,https://192.168.10.151:2379,https://192.168.10.152:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: hand-over
# The table shows which member leads, and the ID of each.
etcdctl endpoint status -w table

# move-leader takes the ID of the new leader. The current one must be among the endpoints.
id=$(etcdctl member list | grep ', controlplane, ' | cut -d, -f1)
etcdctl move-leader $id

# task: maintain
# The former leader is a follower now. Its kubelet restarts it when the manifest changes.
ssh -n $leader "sed -i 's|--snapshot-count=.*|--snapshot-count=$count|' /etc/kubernetes/manifests/etcd.yaml"

# You are done when it runs with the new setting and all three members are healthy.
eventually 'ssh -n $leader pgrep -ax etcd | grep -o snapshot-count=$count'
eventually 'etcdctl endpoint health'
