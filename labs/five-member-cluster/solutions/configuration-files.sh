# etcdctl needs a client certificate.
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: found
# The list of members is the same everywhere.
five=$(for n in 1 2 3 4 5; do echo etcd$n=https://192.168.10.17$n:2380; done | paste -sd,)

# etcd can also read its settings from a file.
configuration() {
  cat <<END
name: etcd$1
data-dir: /var/lib/etcd
listen-client-urls: https://127.0.0.1:2379,https://192.168.10.17$1:2379
advertise-client-urls: https://192.168.10.17$1:2379
listen-peer-urls: https://192.168.10.17$1:2380
initial-advertise-peer-urls: https://192.168.10.17$1:2380
initial-cluster: $five
initial-cluster-token: $token
initial-cluster-state: new
client-transport-security:
  cert-file: /etc/kubernetes/pki/etcd/server.crt
  key-file: /etc/kubernetes/pki/etcd/server.key
  trusted-ca-file: /etc/kubernetes/pki/etcd/ca.crt
  client-cert-auth: true
peer-transport-security:
  cert-file: /etc/kubernetes/pki/etcd/peer.crt
  key-file: /etc/kubernetes/pki/etcd/peer.key
  trusted-ca-file: /etc/kubernetes/pki/etcd/ca.crt
  client-cert-auth: true
END
}
for n in 1 2 3 4 5; do
  configuration $n | ssh etcd$n 'cat > /etc/etcd.yaml'
  ssh -n etcd$n 'sudo -u etcd setsid etcd --config-file /etc/etcd.yaml >/tmp/etcd.log 2>&1 </dev/null &'
done

# The cluster starts as soon as three members are up. Check that all five answer.
eventually 'etcdctl endpoint health --endpoints=https://192.168.10.171:2379,https://192.168.10.172:2379,https://192.168.10.173:2379,https://192.168.10.174:2379,https://192.168.10.175:2379'

# task: write
# Any member accepts a write, and passes it to the leader.
etcdctl --endpoints=https://192.168.10.171:2379 put $key $value
