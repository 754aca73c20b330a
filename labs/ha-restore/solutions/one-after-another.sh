# Copy the snapshot to every node.
for node in controlplane2 controlplane3; do
  ssh -n $node mkdir -p "$(dirname "$file")"
  scp "$file" $node:"$file"
done

# All members must agree on this.
cluster=controlplane=https://192.168.10.150:2380,controlplane2=https://192.168.10.151:2380,controlplane3=https://192.168.10.152:2380

# Restore each member with its own name and peer URL.
restore() {
  ssh -n "$1" etcdutl snapshot restore "$file" --name "$1" \
    --initial-cluster $cluster --initial-cluster-token "$token" \
    --initial-advertise-peer-urls "https://$2:2380" --data-dir "$dir"
}
restore controlplane 192.168.10.150
restore controlplane2 192.168.10.151
restore controlplane3 192.168.10.152

# Point the static Pods' volumes to the new directory.
for node in controlplane controlplane2 controlplane3; do
  ssh -n $node "sed -i '/hostPath/{n;s|path: /var/lib/etcd\$|path: $dir|}' /etc/kubernetes/manifests/etcd.yaml"
done

# Only the new cluster has the ConfigMap. Then wait for its last member.
eventually 'kubectl get configmap $ledger'
export ETCDCTL_ENDPOINTS=https://192.168.10.150:2379,https://192.168.10.151:2379,https://192.168.10.152:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
eventually 'etcdctl endpoint health'
