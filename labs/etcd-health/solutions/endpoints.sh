# Two seconds are enough to tell that a member doesn't answer.
export ETCDCTL_COMMAND_TIMEOUT=2s ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 \
  ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt \
  ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
members=$(etcdctl member list)
export ETCDCTL_ENDPOINTS=$(echo "$members" | cut -d, -f5 | tr -d ' ' | paste -sd,)
etcdctl endpoint health
etcdctl endpoint status -w table

# The second column is the member's ID in hexadecimal.
healthy=$(etcdctl endpoint status 2>/dev/null)
echo "members = $(echo "$members" | cut -d, -f1 | paste -sd' ')" > /root/health.txt
echo "endpoints = $ETCDCTL_ENDPOINTS" >> /root/health.txt
for member in $(echo "$members" | cut -d, -f1); do
  echo "$healthy" | grep -q ", $member, " || echo "silent = $(echo "$members" | grep "^$member," | cut -d, -f3)" >> /root/health.txt
done
echo "leader = $(echo "$healthy" | grep ', true, false, ' | cut -d, -f2)" >> /root/health.txt
echo "size = $(echo "$healthy" | grep -oE '[0-9.]+ [kMG]B' | head -1)" >> /root/health.txt
echo "version = v$(echo "$healthy" | head -1 | cut -d, -f3 | tr -d ' ')" >> /root/health.txt
cat /root/health.txt
