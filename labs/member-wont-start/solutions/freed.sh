# etcdctl needs a member's address and a client certificate.
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# One member doesn't answer. Keep its name in a variable.
etcdctl endpoint health --cluster
member=$(for n in etcd1 etcd2 etcd3; do ssh -n $n systemctl is-active --quiet etcd || echo $n; done)

# task: why
# Each attempt to start ends with "address already in use". Its files are intact.
ssh -n $member journalctl -u etcd -n 15 --no-pager
echo "member: $member" > /root/why.txt
echo "cause: port" >> /root/why.txt

# task: back, lasts
# A leftover relay, peer-link, listens on the peer port. Its unit is named like its configuration.
ssh -n $member ss -ltnp
unit=$(ssh -n $member 'basename $(grep -l :2380 /etc/*.conf) .conf')

# Disable it as well as stopping it, or it would be back after a reboot.
ssh -n $member systemctl disable --now $unit

# etcd retries every few seconds, and comes back as the same member.
eventually 'ssh -n $member systemctl is-active etcd'
eventually 'etcdctl endpoint health --cluster'
