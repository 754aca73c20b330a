# etcdctl needs the members' addresses and a client certificate.
export ETCDCTL_ENDPOINTS=https://192.168.10.171:2379,https://192.168.10.172:2379,https://192.168.10.173:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: find
# Leaders come and go, and etcd1 never has one.
etcdctl endpoint status -w table

# The lines' settings say why: cut=yes at one site, and a long hold_ms at the other two.
for n in etcd1 etcd2 etcd3; do echo $n; ssh -n $n cat /etc/peer-link.conf; done
echo etcd1 > /root/cut.txt
echo etcd2 > /root/slow.txt
echo etcd3 >> /root/slow.txt

# task: reach
# No timeout helps on a line that is cut. The relay rereads its file by itself.
ssh -n etcd1 sed -i s/cut=yes/cut=no/ /etc/peer-link.conf

# task: calm
# The slow lines are silent for longer than the election timeout of one second. Remove the delay.
ssh -n etcd2 sed -i 's/^hold_ms=.*/hold_ms=0/' /etc/peer-link.conf
ssh -n etcd3 sed -i 's/^hold_ms=.*/hold_ms=0/' /etc/peer-link.conf

# After one more election, all three are healthy.
eventually 'etcdctl endpoint health'
