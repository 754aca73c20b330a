# On the leader's node, its own endpoint is enough.
ssh "$leader" bash <<'END'
pki=/etc/kubernetes/pki/etcd
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=$pki/ca.crt ETCDCTL_CERT=$pki/server.crt ETCDCTL_KEY=$pki/server.key
etcdctl move-leader "$(etcdctl member list | grep ', controlplane, ' | cut -d, -f1)"
END

# Move the manifest away to stop the member.
ssh -n "$leader" mv /etc/kubernetes/manifests/etcd.yaml /root/etcd.yaml
eventually '! ssh -n $leader pgrep -x etcd'
ssh -n "$leader" "sed -i 's|--snapshot-count=.*|--snapshot-count=$count|' /root/etcd.yaml"
ssh -n "$leader" mv /root/etcd.yaml /etc/kubernetes/manifests/etcd.yaml

# Wait until all three are back.
export ETCDCTL_ENDPOINTS=https://192.168.10.150:2379,https://192.168.10.151:2379,https://192.168.10.152:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
eventually 'etcdctl endpoint health'
