# etcdctl needs the members' addresses and a client certificate.
export ETCDCTL_ENDPOINTS=https://192.168.10.171:2379,https://192.168.10.172:2379,https://192.168.10.173:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: find
# Which line is cut, and which are slow?
for n in etcd1 etcd2 etcd3; do ssh -n $n grep -q '^cut=yes$' /etc/peer-link.conf && echo $n; done > /root/cut.txt
for n in etcd1 etcd2 etcd3; do ssh -n $n grep -q '^hold_ms=0$' /etc/peer-link.conf || echo $n; done > /root/slow.txt

# task: reach
# Repair the cut line: no timeout helps there.
ssh -n $(cat /root/cut.txt) sed -i 's/^cut=.*/cut=no/' /etc/peer-link.conf

# task: calm
# Leave the slow lines alone, and give all members the same timeouts.
for n in etcd1 etcd2 etcd3; do
  ssh -n $n "sed -i 's|--name=|--heartbeat-interval=500 --election-timeout=8000 --name=|' /etc/systemd/system/etcd.service; systemctl daemon-reload; systemctl restart --no-block etcd"
done

# Wait until all three answer.
eventually 'etcdctl endpoint health --command-timeout=10s'
