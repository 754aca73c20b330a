# Advertises localhost, so every client looks for etcd on its own machine.
nohup etcd --name "$name" --data-dir /var/lib/etcd --listen-client-urls http://0.0.0.0:$port \
  --advertise-client-urls http://127.0.0.1:$port >/var/log/etcd.log 2>&1 </dev/null &
eventually 'etcdctl --endpoints=http://192.168.10.171:$port endpoint health'
etcdctl --endpoints=http://192.168.10.171:$port put "$key" "$value"
