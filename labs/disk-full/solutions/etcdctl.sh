# Tell etcdctl where etcd is, and which certificates to use.
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: space, write
# The database has reached its quota, and the alarm NOSPACE blocks all writes.
etcdctl endpoint status -w table
etcdctl alarm list

# Discard the history up to the current revision. Every key keeps its latest value.
rev=$(etcdctl endpoint status -w json | grep -o '"revision":[0-9]*' | cut -d: -f2)
etcdctl compact $rev --physical --command-timeout=60s

# That only freed pages inside the file. Defragmenting shrinks the file itself.
etcdctl defrag --command-timeout=60s

# The alarm stays active until you disarm it.
etcdctl alarm disarm
etcdctl endpoint status -w table

# task: write
# Creating an object is a write to etcd.
kubectl create deployment $app-again --image=nginx
