# Any certificate from etcd's CA lets you ask any member. By default, etcdctl asks the local one.
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt \
  ETCDCTL_CERT=/etc/kubernetes/pki/etcd/peer.crt \
  ETCDCTL_KEY=/etc/kubernetes/pki/etcd/peer.key

# task: who
# The columns are the ID, status, name, peer URL and client URL.
etcdctl member list | tee /tmp/members

# Ask for the leader instead of trusting a saved table. Its row says `true` for IS LEADER.
etcdctl endpoint status --cluster | tee /tmp/status

# Copy the values into the file.
cat > /root/cluster.txt <<END
endpoints: $(cut -d, -f5 /tmp/members | paste -sd,)
members: $(cut -d, -f1 /tmp/members | paste -sd,)
leader: $(grep true /tmp/status | cut -d, -f1)
END

# task: how, tls
# There is a member on $where but no etcd Pod, so look for a service.
kubectl -n kube-system get pods -l component=etcd -o wide
ssh -n $where systemctl status etcd --no-pager

# Each member has its own flags. This one's are in its unit; show them one per line.
ssh -n $where systemctl cat etcd | tr ' ' '\n' | grep -e ^-- | tee /tmp/flags

# task: how
# The member itself knows its version. A service uses the paths of its node.
ssh $where 'cat >> /root/member.txt' <<END
deployment: service
version: $(etcdctl --endpoints=https://$where:2379 endpoint status | cut -d, -f3)
data_dir: $(grep -e --data-dir /tmp/flags | cut -d= -f2)
END

# task: tls
# The flags without `peer` in their names are those for clients.
ssh $where 'cat >> /root/member.txt' <<END
cert: $(grep -e --cert-file /tmp/flags | cut -d= -f2)
key: $(grep -e --key-file /tmp/flags | cut -d= -f2)
ca: $(grep -e --trusted-ca-file /tmp/flags | cut -d= -f2)
END
