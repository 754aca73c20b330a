# task: restore
# All members must start from the same snapshot.
scp etcd1:$file etcd2:/root/snapshot.db
scp etcd1:$file etcd3:/root/snapshot.db

# Each member gets its own name and peer URL, but the same member list and token.
cluster=etcd1=https://192.168.10.171:2380,etcd2=https://192.168.10.172:2380,etcd3=https://192.168.10.173:2380
ssh -n etcd1 etcdutl snapshot restore $file --data-dir $dir \
  --name etcd1 --initial-advertise-peer-urls https://192.168.10.171:2380 \
  --initial-cluster $cluster --initial-cluster-token $token
ssh -n etcd2 etcdutl snapshot restore /root/snapshot.db --data-dir $dir \
  --name etcd2 --initial-advertise-peer-urls https://192.168.10.172:2380 \
  --initial-cluster $cluster --initial-cluster-token $token
ssh -n etcd3 etcdutl snapshot restore /root/snapshot.db --data-dir $dir \
  --name etcd3 --initial-advertise-peer-urls https://192.168.10.173:2380 \
  --initial-cluster $cluster --initial-cluster-token $token

# The service runs as the user etcd, which must own what root has written.
for node in etcd1 etcd2 etcd3; do ssh -n $node chown -R etcd:etcd $dir; done

# task: run
# Change the directory in the unit, and make systemd read it again. Without --no-block, the first
# member would wait for the second.
for node in etcd1 etcd2 etcd3; do
  ssh -n $node "sed -i 's|--data-dir=[^ ]*|--data-dir=$dir|' /etc/systemd/system/etcd.service"
  ssh -n $node 'systemctl daemon-reload && systemctl restart --no-block etcd'
done

# task: outcome
# The ConfigMap is back once two restored members run. Make sure that all three do.
eventually 'kubectl get configmap $ledger'
pki=/etc/kubernetes/pki/etcd
tls="--cacert=$pki/ca.crt --cert=$pki/server.crt --key=$pki/server.key"
members=https://192.168.10.171:2379,https://192.168.10.172:2379,https://192.168.10.173:2379
eventually 'ssh -n etcd1 etcdctl --endpoints=$members $tls endpoint health'

# An API server's cache still lists the old state. Stop its container; the kubelet starts a new one.
# optional: the checks look at single objects, which the API server reads from etcd itself
crictl stop $(crictl ps -q --name kube-apiserver)
eventually 'kubectl get configmaps | grep $ledger'
