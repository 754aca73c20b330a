# The Pod's name ends with the node's name.
kubectl -n kube-system get pods

# Which members are there?
kubectl -n kube-system exec etcd-controlplane -- etcdctl member list --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key | tee /root/members
kubectl -n kube-system exec etcd-controlplane -- etcdctl endpoint status --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key | tee /root/status
echo "version: $(cut -d, -f3 /root/status)" > /root/answers.txt
echo "id: $(cut -d, -f1 /root/members)" >> /root/answers.txt
echo "peers: $(cut -d, -f4 /root/members)" >> /root/answers.txt
echo "leader: $(grep ', true, false, ' /root/status | cut -d, -f2)" >> /root/answers.txt
echo "size: $(grep -oE '[0-9.]+ [kMG]B' /root/status | head -1)" >> /root/answers.txt
cat /root/answers.txt

# Save the snapshot in a directory that the node shares with the container.
grep -A3 -E 'volumeMounts|hostPath' /etc/kubernetes/manifests/etcd.yaml
kubectl -n kube-system exec etcd-controlplane -- etcdctl snapshot save /var/lib/etcd/$file.db --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key
ls -l /var/lib/etcd
