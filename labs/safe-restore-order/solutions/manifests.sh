# Most steps are the same on all three nodes.
nodes="controlplane controlplane2 controlplane3"

# Tell etcdctl where the three members are, and which certificates to use.
export ETCDCTL_ENDPOINTS=https://192.168.10.150:2379,https://192.168.10.151:2379,https://192.168.10.152:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: order, restore
# First stop every API server. A kubelet stops a static Pod when its manifest is gone.
for node in $nodes; do ssh -n $node mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/; done
for node in $nodes; do eventually '! ssh -n $node pgrep -x kube-apiserver'; done

# All members must start from the same snapshot.
scp /opt/$file.db controlplane2:/opt/
scp /opt/$file.db controlplane3:/opt/

# Each member gets its own name and peer URL, but the same member list and token.
cluster=controlplane=https://192.168.10.150:2380,controlplane2=https://192.168.10.151:2380,controlplane3=https://192.168.10.152:2380
ssh -n controlplane etcdutl snapshot restore /opt/$file.db --data-dir /var/lib/etcd-restored \
  --name controlplane --initial-advertise-peer-urls https://192.168.10.150:2380 \
  --initial-cluster $cluster --initial-cluster-token $token
ssh -n controlplane2 etcdutl snapshot restore /opt/$file.db --data-dir /var/lib/etcd-restored \
  --name controlplane2 --initial-advertise-peer-urls https://192.168.10.151:2380 \
  --initial-cluster $cluster --initial-cluster-token $token
ssh -n controlplane3 etcdutl snapshot restore /opt/$file.db --data-dir /var/lib/etcd-restored \
  --name controlplane3 --initial-advertise-peer-urls https://192.168.10.152:2380 \
  --initial-cluster $cluster --initial-cluster-token $token

# Point the volume etcd-data to the new directory; the kubelets then restart etcd.
for node in $nodes; do
  ssh -n $node "sed -i 's|path: /var/lib/etcd\$|path: /var/lib/etcd-restored|' /etc/kubernetes/manifests/etcd.yaml"
done

# The old cluster still answers for a moment, but only the restored one has the lost Deployment.
eventually 'etcdctl get /registry/deployments/default/$keep --keys-only | grep $keep'
eventually 'etcdctl endpoint health'

# task: order, outcome
# Only now start the API servers. They fill their caches from the restored etcd.
for node in $nodes; do ssh -n $node mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/; done

# task: outcome
# Each API server has its own cache, so ask all three.
for server in 192.168.10.150 192.168.10.151 192.168.10.152; do
  eventually 'kubectl --server=https://$server:6443 get --raw /readyz'
  kubectl --server=https://$server:6443 get deployments
done
kubectl rollout status deployment/$keep --timeout=120s
