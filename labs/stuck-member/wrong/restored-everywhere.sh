# Restores yesterday's snapshot again on all three nodes: one cluster with the same IDs, but without
# what was written since.
echo "$stuck" > /root/stuck.txt
cluster=controlplane=https://192.168.10.150:2380,controlplane2=https://192.168.10.151:2380,controlplane3=https://192.168.10.152:2380
number=150
for node in controlplane controlplane2 controlplane3; do
  ssh -n $node etcdctl snapshot restore /opt/yesterday.db --name $node --initial-cluster $cluster --initial-cluster-token $token \
    --initial-advertise-peer-urls https://192.168.10.$number:2380 --data-dir /var/lib/etcd-again
  number=$((number + 1))
done

# Stop all members first, so that none runs on its old directory while another uses the new one.
for node in controlplane controlplane2 controlplane3; do ssh -n $node 'systemctl start kubelet; mv /etc/kubernetes/manifests/etcd.yaml /root/'; done
for node in controlplane controlplane2 controlplane3; do
  for attempt in $(seq 300); do ssh -n $node pgrep -x etcd >/dev/null || break; sleep 0.1; done
  ssh -n $node "sed -i '/hostPath/{n;s|path: $dir\$|path: /var/lib/etcd-again|;s|path: /var/lib/etcd\$|path: /var/lib/etcd-again|}' /root/etcd.yaml"
done
for node in controlplane controlplane2 controlplane3; do ssh -n $node mv /root/etcd.yaml /etc/kubernetes/manifests/; done

export ETCDCTL_ENDPOINTS=https://192.168.10.150:2379,https://192.168.10.151:2379,https://192.168.10.152:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
eventually 'etcdctl endpoint health'
