# Listens only on the loopback address, which other machines can't reach.
nohup etcd --name "$name" --data-dir /var/lib/etcd --listen-client-urls http://127.0.0.1:$port \
  --advertise-client-urls http://192.168.10.171:$port >/var/log/etcd.log 2>&1 </dev/null &
eventually 'etcdctl --endpoints=http://127.0.0.1:$port endpoint health'
etcdctl --endpoints=http://127.0.0.1:$port put "$key" "$value"
