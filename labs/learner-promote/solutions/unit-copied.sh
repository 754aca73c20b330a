# etcdctl needs a member's address and a client certificate.
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: learn
# Announce the new member first. A cluster that has only just started refuses ("unhealthy cluster").
eventually 'etcdctl member add etcd3 --learner --peer-urls=https://192.168.10.173:2380'

# The unit of etcd1 already has the right user, data directory and TLS flags. Give a copy the name
# and the addresses of etcd3.
cp /etc/systemd/system/etcd.service .
sed -i -e 's/--name=etcd1/--name=etcd3/' -e '/-urls=/s/10.171/10.173/' etcd.service

# It joins an existing cluster, and must list all members, including itself.
sed -i 's/state=new/state=existing/' etcd.service
sed -i 's|--initial-cluster=|&etcd3=https://192.168.10.173:2380,|' etcd.service

# Install the unit on etcd3, and start it.
scp etcd.service etcd3:/etc/systemd/system/
ssh -n etcd3 'systemctl daemon-reload && systemctl enable --now etcd'

# task: promote
# etcd refuses to promote a learner until it has caught up with the leader.
id=$(etcdctl member list | grep 192.168.10.173 | cut -d, -f1)
eventually 'etcdctl member promote $id'
etcdctl endpoint status --cluster -w table
