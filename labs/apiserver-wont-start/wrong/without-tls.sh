# Switches off TLS in etcd as well, so that both agree again.
sed -i 's|--listen-client-urls=https://127|--listen-client-urls=http://127|' /etc/kubernetes/manifests/etcd.yaml
eventually 'etcdctl --endpoints=http://127.0.0.1:2379 endpoint health'
mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
sleep 2
mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/
eventually 'kubectl get --raw /readyz'
