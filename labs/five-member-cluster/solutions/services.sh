# etcdctl needs a client certificate.
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: found
# Write one unit, with NN for the machine's number. The list of members and the token must be the
# same everywhere.
pki=/etc/kubernetes/pki/etcd
cat > etcd.service <<END
[Unit]
Description=etcd
After=network-online.target

[Service]
User=etcd
Type=notify
ExecStart=/usr/local/bin/etcd --name=etcdNN --data-dir=/var/lib/etcd \
  --listen-client-urls=https://127.0.0.1:2379,https://192.168.10.17NN:2379 \
  --advertise-client-urls=https://192.168.10.17NN:2379 \
  --listen-peer-urls=https://192.168.10.17NN:2380 \
  --initial-advertise-peer-urls=https://192.168.10.17NN:2380 \
  --initial-cluster=etcd1=https://192.168.10.171:2380,etcd2=https://192.168.10.172:2380,etcd3=https://192.168.10.173:2380,etcd4=https://192.168.10.174:2380,etcd5=https://192.168.10.175:2380 \
  --initial-cluster-token=$token --initial-cluster-state=new \
  --client-cert-auth --trusted-ca-file=$pki/ca.crt \
  --cert-file=$pki/server.crt --key-file=$pki/server.key \
  --peer-client-cert-auth --peer-trusted-ca-file=$pki/ca.crt \
  --peer-cert-file=$pki/peer.crt --peer-key-file=$pki/peer.key
Restart=always

[Install]
WantedBy=multi-user.target
END

# Install it on each machine. Without --no-block, the first start would wait for a majority.
for n in 1 2 3 4 5; do
  sed s/NN/$n/g etcd.service > etcd$n.service
  scp etcd$n.service etcd$n:/etc/systemd/system/etcd.service
  ssh -n etcd$n 'systemctl daemon-reload; systemctl enable etcd; systemctl start --no-block etcd'
done

# The cluster starts as soon as three members are up. Check that all five answer.
eventually 'etcdctl endpoint health --endpoints=https://192.168.10.171:2379,https://192.168.10.172:2379,https://192.168.10.173:2379,https://192.168.10.174:2379,https://192.168.10.175:2379'

# task: write
# Any member accepts a write, and passes it to the leader.
etcdctl --endpoints=https://192.168.10.171:2379 put $key $value
