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

# task: recover
# Start once with --force-new-cluster, which forgets the lost members and keeps the data.
sed -i 's/--name=/--force-new-cluster &/' /etc/systemd/system/etcd.service
systemctl daemon-reload
systemctl restart etcd

# task: three
# Remove the flag: at the next start it would throw the others out.
sed -i 's/--force-new-cluster //' /etc/systemd/system/etcd.service
systemctl daemon-reload

# Add the others one at a time, each with the current list of members.
cluster=$survivor=https://$(hostname -i):2380
for n in 1 2 3; do
  [ etcd$n = $survivor ] && continue
  cluster=$cluster,etcd$n=https://192.168.10.17$n:2380
  eventually "etcdctl member add etcd$n --peer-urls=https://192.168.10.17$n:2380"
  ssh -n etcd$n "sed -i -e 's|--initial-cluster=[^ ]*|--initial-cluster=$cluster|' \
    -e s/state=new/state=existing/ /etc/systemd/system/etcd.service"
  ssh -n etcd$n 'systemctl daemon-reload; systemctl enable --now etcd'
done
eventually 'etcdctl endpoint health --cluster'
