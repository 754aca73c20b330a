# Stop the control plane on all nodes.
for node in controlplane controlplane2 controlplane3; do
  ssh -n $node 'mv /etc/kubernetes/manifests /root/manifests; mkdir /etc/kubernetes/manifests'
done
for node in controlplane controlplane2 controlplane3; do
  eventually '! ssh -n $node pgrep -x etcd && ! ssh -n $node pgrep -x kube-apiserver'
done

# On each node, restore the member and point the volume to it.
cat > /root/restore.sh <<'END'
etcdutl snapshot restore /opt/$1.db --name $(hostname) --initial-cluster-token $2 \
  --initial-cluster controlplane=https://192.168.10.150:2380,controlplane2=https://192.168.10.151:2380,controlplane3=https://192.168.10.152:2380 \
  --initial-advertise-peer-urls https://$(hostname -i):2380 --data-dir /var/lib/etcd-restored
sed -i '/hostPath/{n;s|path: /var/lib/etcd$|path: /var/lib/etcd-restored|}' /root/manifests/etcd.yaml
END
for node in controlplane2 controlplane3; do scp /root/restore.sh $node:/root/; scp /opt/$file.db $node:/opt/; done
for node in controlplane controlplane2 controlplane3; do ssh -n $node bash /root/restore.sh $file $token; done

# Start etcd first, then the rest.
for node in controlplane controlplane2 controlplane3; do ssh -n $node mv /root/manifests/etcd.yaml /etc/kubernetes/manifests/; done
export ETCDCTL_ENDPOINTS=https://192.168.10.150:2379,https://192.168.10.151:2379,https://192.168.10.152:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
eventually 'etcdctl endpoint health'
for node in controlplane controlplane2 controlplane3; do ssh -n $node 'mv /root/manifests/kube-*.yaml /etc/kubernetes/manifests/'; done
for server in 192.168.10.150 192.168.10.151 192.168.10.152; do
  eventually 'kubectl --server=https://$server:6443 get --raw /readyz'
  kubectl --server=https://$server:6443 get deployments
done
kubectl rollout status deployment/$keep --timeout=120s
