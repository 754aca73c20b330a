# The container has everything you need.
etcdctl() { crictl exec $(crictl ps --name '^etcd$' -q) etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key "$@"; }
etcdctl alarm list

# Remove the history, then the free pages it leaves, then the alarm.
rev=$(etcdctl get / -w json | grep -o '"revision":[0-9]*' | cut -d: -f2)
etcdctl compaction --physical $rev
etcdctl --command-timeout=60s defrag --cluster
etcdctl alarm disarm

# This is the full name of the image `nginx`.
kubectl create deployment $app-again --image=docker.io/library/nginx:latest
