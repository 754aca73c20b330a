# Tell etcdctl which certificates to use.
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: find
# Ask each member for the ID of its cluster.
for node in controlplane controlplane2 controlplane3; do
  echo $node $(etcdctl --endpoints=https://$node:2379 endpoint status -w fields | grep ClusterID)
done | tee /root/ids.txt

# Two of them agree. Write down the name of the third.
sort -k 2 /root/ids.txt | uniq -u -f 1 | cut -d' ' -f1 > /root/stuck.txt

# task: repair
# On that node, see which directory the manifest names, and whether a kubelet acts on it.
member=$(cat /root/stuck.txt)
ssh -n $member grep -A1 hostPath: /etc/kubernetes/manifests/etcd.yaml
ssh -n $member systemctl is-active kubelet

# The manifest is right, but without a kubelet the old container was never replaced.
ssh -n $member systemctl start kubelet

# It joins the others and catches up: all three report the same cluster ID.
export ETCDCTL_ENDPOINTS=https://192.168.10.150:2379,https://192.168.10.151:2379,https://192.168.10.152:2379
eventually 'etcdctl endpoint status -w fields | grep ClusterID | uniq -c | grep "^ *3 "'
eventually 'etcdctl endpoint health'
etcdctl endpoint status -w table
