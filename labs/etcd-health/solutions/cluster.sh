# Tell etcdctl once where etcd listens, and which certificates to use.
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 \
  ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt \
  ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt \
  ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: members
# The columns are the ID, status, name, peer URL and client URL. "started" doesn't mean running.
etcdctl member list | tee /tmp/members

# Without --cluster, only the local member is asked. The one that is unhealthy is named by its URL.
etcdctl endpoint health --cluster 2>&1 | tee /tmp/health
silent=$(grep 'is unhealthy' /tmp/health | cut -d' ' -f1)

# Copy the values into the file. The member list has the name that belongs to that URL.
cat >> /root/health.txt <<END
members: $(cut -d, -f1 /tmp/members | paste -sd,)
endpoints: $(cut -d, -f5 /tmp/members | paste -sd,)
silent: $(grep "$silent" /tmp/members | cut -d, -f3)
END

# task: status
# The columns begin with the endpoint, ID, version, size and IS LEADER; `-w table` adds headings.
etcdctl endpoint status --cluster | tee /tmp/status

# Copy the values from the row that says `true`.
cat >> /root/health.txt <<END
leader: $(grep true /tmp/status | cut -d, -f1)
size: $(grep true /tmp/status | cut -d, -f4)
version: $(grep true /tmp/status | cut -d, -f3)
END
