# Stop the API server, so that nothing writes during the restore or caches the old state.
# optional: the checks look at single objects, which the API server reads from etcd itself
mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
eventually '! pgrep -x kube-apiserver'

# Stop all members.
for node in etcd1 etcd2 etcd3; do ssh -n $node systemctl stop etcd; done

# Restore each member on its own machine.
for node in etcd2 etcd3; do ssh -n $node mkdir -p "$(dirname "$file")"; scp etcd1:"$file" $node:"$file"; done
cluster=etcd1=https://192.168.10.171:2380,etcd2=https://192.168.10.172:2380,etcd3=https://192.168.10.173:2380
for number in 1 2 3; do
  ssh -n etcd$number "etcdutl snapshot restore $file --name etcd$number --initial-cluster $cluster \
    --initial-cluster-token $token --initial-advertise-peer-urls https://192.168.10.17$number:2380 --data-dir $dir"
done
for node in etcd1 etcd2 etcd3; do
  ssh $node bash -s "$dir" <<'END'
chown -R etcd:etcd "$1"
mkdir -p /etc/systemd/system/etcd.service.d
{
  echo '[Service]'
  echo 'ExecStart='
  sed -n '/^ExecStart=/,/[^\\]$/p' /etc/systemd/system/etcd.service | sed "s|--data-dir=[^ ]*|--data-dir=$1|"
} > /etc/systemd/system/etcd.service.d/restored.conf
systemctl daemon-reload
systemctl start --no-block etcd
END
done
mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/

# Wait for all three members, and for the API server.
pki=/etc/kubernetes/pki/etcd
tls="--cacert=$pki/ca.crt --cert=$pki/server.crt --key=$pki/server.key"
members=https://192.168.10.171:2379,https://192.168.10.172:2379,https://192.168.10.173:2379
eventually 'ssh -n etcd1 etcdctl --endpoints=$members $tls endpoint health'
eventually 'kubectl get configmap $ledger'
