kubectl delete deployment shop
kubectl create deployment shop --image=nginx:latest --replicas=2
kubectl label deployment shop checked=yes
kubectl rollout restart deployment shop
kubectl apply -f /opt/app/web.yaml
kubectl create rolebinding view --clusterrole=view --user=jane --group=kubeadm:cluster-admins
mv /opt/app/web.yaml /opt/app/copy.yaml
ln -s /opt/app/copy.yaml /opt/app/web.yaml
echo '# a comment' >>/opt/app/web.yaml
# The restore undoes these two changes, and the API server stays down.
etcdctl snapshot save /root/backup.db
etcdctl del /notes/a
kubectl delete deployment shop
stop_pod kube-apiserver
stop_pod etcd
rm -r /var/lib/etcd
peer=https://192.168.10.150:2380
etcdutl snapshot restore /root/backup.db --data-dir /var/lib/etcd --name controlplane \
  --initial-cluster controlplane=$peer --initial-advertise-peer-urls $peer
mv /root/etcd.yaml /etc/kubernetes/manifests
eventually 'etcdctl endpoint health'
touch /root/done
