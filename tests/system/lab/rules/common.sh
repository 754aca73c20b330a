set -e
pki=/etc/kubernetes/pki/etcd
export ETCDCTL_CACERT=$pki/ca.crt ETCDCTL_CERT=$pki/server.crt ETCDCTL_KEY=$pki/server.key
stop_pod() {
  mv /etc/kubernetes/manifests/"$1".yaml /root
  eventually "! pgrep -x $1"
}
