# Most steps are the same on all three nodes.
nodes="controlplane controlplane2 controlplane3"

# task: restore
# Stop the control planes, so that nothing writes to etcd or keeps the old state in a cache.
for node in $nodes; do
  ssh -n $node 'mkdir /root/stopped && mv /etc/kubernetes/manifests/*.yaml /root/stopped/'
done
for node in $nodes; do eventually '! ssh -n $node pgrep -x kube-apiserver'; done
for node in $nodes; do eventually '! ssh -n $node pgrep -x etcd'; done

# All members must start from the same snapshot.
scp $file controlplane2:/root/snapshot.db
scp $file controlplane3:/root/snapshot.db

# Each member gets its own name and peer URL, but the same member list and token.
cluster=controlplane=https://192.168.10.150:2380,controlplane2=https://192.168.10.151:2380,controlplane3=https://192.168.10.152:2380
ssh -n controlplane etcdutl snapshot restore $file --data-dir $dir \
  --name controlplane --initial-advertise-peer-urls https://192.168.10.150:2380 \
  --initial-cluster $cluster --initial-cluster-token $token
ssh -n controlplane2 etcdutl snapshot restore /root/snapshot.db --data-dir $dir \
  --name controlplane2 --initial-advertise-peer-urls https://192.168.10.151:2380 \
  --initial-cluster $cluster --initial-cluster-token $token
ssh -n controlplane3 etcdutl snapshot restore /root/snapshot.db --data-dir $dir \
  --name controlplane3 --initial-advertise-peer-urls https://192.168.10.152:2380 \
  --initial-cluster $cluster --initial-cluster-token $token

# task: run
# Point the volume etcd-data to the new directory. Inside the container, the path stays the same.
for node in $nodes; do
  ssh -n $node "sed -i 's|path: /var/lib/etcd\$|path: $dir|' /root/stopped/etcd.yaml"
done

# The kubelets start the static Pods when their manifests are back.
for node in $nodes; do ssh -n $node 'mv /root/stopped/*.yaml /etc/kubernetes/manifests/'; done

# task: outcome
# The three restored members find each other and elect a leader.
export ETCDCTL_ENDPOINTS=https://192.168.10.150:2379,https://192.168.10.151:2379,https://192.168.10.152:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
eventually 'etcdctl endpoint health'

# The API servers started with empty caches, so they show the restored state.
eventually 'kubectl get configmap $ledger'
