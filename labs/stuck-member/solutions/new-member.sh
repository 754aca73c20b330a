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
# Stop the member.
member=$(cat /root/stuck.txt)
ssh -n "$member" 'systemctl start kubelet; mv /etc/kubernetes/manifests/etcd.yaml /root/'
eventually '! ssh -n $member pgrep -x etcd'
url=$(ssh -n "$member" sed -n 's/.*--initial-advertise-peer-urls=//p' /root/etcd.yaml)

# Remove it from the member list, as you would any member.
# optional: it never joined the new cluster, so it could also start afresh under its old ID
id=$(etcdctl --endpoints=https://127.0.0.1:2379 member list | grep " $url," | cut -d, -f1)
etcdctl --endpoints=https://127.0.0.1:2379 member remove $id

# Add it again under the same name, with an empty directory; the others send it the data.
eventually 'etcdctl --endpoints=https://127.0.0.1:2379 member add $member --peer-urls=$url'
ssh -n "$member" "sed -i -e '/hostPath/{n;s|path: $dir\$|path: /var/lib/etcd-anew|;s|path: /var/lib/etcd\$|path: /var/lib/etcd-anew|}' \
  -e 's|^    - --initial-cluster=.*|&\n    - --initial-cluster-state=existing|' /root/etcd.yaml && mv /root/etcd.yaml /etc/kubernetes/manifests/"

# It joins the others and catches up: all three report the same cluster ID.
export ETCDCTL_ENDPOINTS=https://192.168.10.150:2379,https://192.168.10.151:2379,https://192.168.10.152:2379
eventually 'etcdctl endpoint status -w fields | grep ClusterID | uniq -c | grep "^ *3 "'
eventually 'etcdctl endpoint health'
etcdctl endpoint status -w table
