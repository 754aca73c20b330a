# etcdctl needs a member's address and a client certificate.
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: see
# These three need a majority, so they time out or are refused.
# optional: they only show what fails
etcdctl --command-timeout=2s put /probe 1
etcdctl --command-timeout=2s get /accounts/1
etcdctl --command-timeout=2s member add probe --peer-urls=https://192.168.10.179:2380

# The member answers these by itself.
# optional: they only show what works
etcdctl get /accounts/1 --consistency=s
etcdctl snapshot save /root/probe.db

# Its status needs no quorum either, and has the revision.
revision=$(etcdctl endpoint status -w fields | grep '"Revision"' | cut -d' ' -f3)
cat > /root/quorum.txt <<END
write: no
read: no
serializable_read: yes
snapshot: yes
member_add: no
revision: $revision
END

# task: read
# A serializable read asks only this member.
etcdctl get /accounts/$last --consistency=s --print-value-only > /root/balance.txt

# task: recover, three
# The survivor has everything that was written since last week's snapshot, so take a new one.
etcdctl snapshot save /root/survivor.db

# Its directory belongs to the old cluster. Move it out of the way.
systemctl stop etcd
mv /var/lib/etcd /var/lib/etcd-before

# Restore the snapshot on all three, each with its own name and peer URL, and the same list.
cluster=etcd1=https://192.168.10.171:2380,etcd2=https://192.168.10.172:2380,etcd3=https://192.168.10.173:2380
for n in 1 2 3; do
  scp /root/survivor.db etcd$n:/root/restore.db
  ssh -n etcd$n "etcdutl snapshot restore /root/restore.db --data-dir /var/lib/etcd \
    --name etcd$n --initial-advertise-peer-urls https://192.168.10.17$n:2380 \
    --initial-cluster $cluster --initial-cluster-token after-the-loss"
  ssh -n etcd$n chown -R etcd:etcd /var/lib/etcd
done

# The first member waits for the second, so start them with --no-block.
for n in 1 2 3; do ssh -n etcd$n 'systemctl enable etcd; systemctl start --no-block etcd'; done

# Check that all three have come up.
export ETCDCTL_ENDPOINTS=https://192.168.10.171:2379,https://192.168.10.172:2379,https://192.168.10.173:2379
eventually 'etcdctl endpoint health'
etcdctl endpoint status --cluster -w table
