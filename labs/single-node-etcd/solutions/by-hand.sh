# task: serve, advertise
# Set the member's name, the address that it listens on, and the one that it publishes.
# nohup and & keep it running in the background.
nohup etcd --name $name --data-dir /var/lib/etcd \
  --listen-client-urls http://192.168.10.171:$port \
  --advertise-client-urls http://192.168.10.171:$port >/var/log/etcd.log 2>&1 &

# It is ready when it answers. The member list shows what it publishes.
eventually 'etcdctl --endpoints=http://192.168.10.171:$port endpoint health'
etcdctl --endpoints=http://192.168.10.171:$port member list -w table

# task: write
# Without --endpoints, etcdctl would try 127.0.0.1:2379.
etcdctl --endpoints=http://192.168.10.171:$port put $key $value
