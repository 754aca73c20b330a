# etcdctl needs a member's address and a client certificate.
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# One member doesn't answer. Keep its name in a variable.
etcdctl endpoint health --cluster
member=$(for n in etcd1 etcd2 etcd3; do ssh -n $n systemctl is-active --quiet etcd || echo $n; done)

# task: why
# Each attempt to start ends with "crc mismatch" in the write-ahead log.
ssh -n $member journalctl -u etcd -n 15 --no-pager
echo "member: $member" > /root/why.txt
echo "cause: log" >> /root/why.txt

# task: back, lasts
# Without the damaged records, the member would forget what it has acknowledged.
# So replace the member. Note its ID and its peer URL.
id=$(etcdctl member list | grep $member | cut -d, -f1)
url=$(etcdctl member list | grep $member | cut -d' ' -f4 | tr -d ,)

# Remove it first: a dead member still counts towards the majority.
etcdctl member remove $id

# Add the new member, which gets a new ID. Right after a change, etcd may refuse for a moment.
eventually "etcdctl member add $member --peer-urls=$url"

# It joins the existing cluster with an empty directory. The service is still enabled.
ssh -n $member 'systemctl stop etcd; mv /var/lib/etcd/member /root/damaged-member'
ssh -n $member sed -i s/state=new/state=existing/ /etc/systemd/system/etcd.service
ssh -n $member 'systemctl daemon-reload && systemctl start etcd'

# It has fetched all data from the leader when all three are healthy.
eventually 'etcdctl endpoint health --cluster'
