# etcdctl needs a member's address and a client certificate.
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: replace, service
# The dead member is still in the list. Note its ID and its peer URL.
etcdctl member list -w table
id=$(etcdctl member list | grep $victim | cut -d, -f1)
url=$(etcdctl member list | grep $victim | cut -d' ' -f4 | tr -d ,)

# Remove it first: a dead member still counts towards the majority.
etcdctl member remove $id

# Add the new member, which gets a new ID. Right after a change, etcd may refuse for a moment.
eventually "etcdctl member add $victim --peer-urls=$url"

# Leave the unit file alone; a drop-in clears its command and sets a new one.
ssh "$victim" bash <<'END'
mkdir -p /etc/systemd/system/etcd.service.d
{
  echo '[Service]'
  echo 'ExecStart='
  sed -n '/^ExecStart=/,/[^\\]$/p' /etc/systemd/system/etcd.service | sed 's/state=new/state=existing/'
} > /etc/systemd/system/etcd.service.d/join.conf
cat /etc/systemd/system/etcd.service.d/join.conf
systemctl daemon-reload
systemctl start etcd
END

# It has fetched all data from the leader when all three are healthy.
eventually 'etcdctl endpoint health --cluster'
