kubectl set env deployment/shop MODE=test
sed -i s/2048Mi/3Gi/ /opt/app/web.yaml
kubectl apply -f /opt/app/web.yaml
kubectl create rolebinding view --clusterrole=system:kube-dns --user=jane --user=john
stop_pod kube-apiserver
etcdctl put /notes/a 2
eventually 'etcdctl member add other --learner --peer-urls https://192.168.10.151:2380'
rm /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf
systemctl disable containerd
apt-mark unhold kubelet
sysctl vm.swappiness=7
touch /root/done
