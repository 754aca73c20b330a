# kubeadm has recorded the cluster's range.
subnet=$(kubectl -n kube-system get configmap kubeadm-config -o yaml | sed -n 's/^ *podSubnet: //p')
sed -i "s,\"Network\": \".*\",\"Network\": \"$subnet\"," /opt/network/kube-flannel.yml
kubectl apply -f /opt/network/kube-flannel.yml
kubectl -n kube-flannel rollout status daemonset/kube-flannel-ds --timeout=120s

# The events of the Pod on node01 name another plugin. Its file comes before Flannel's.
kubectl -n $space get events
ssh -n node01 ls /etc/cni/net.d
ssh -n node01 'rm /etc/cni/net.d/05-*'
eventually 'kubectl -n $space get pods | grep -c "1/1 *Running" | grep -x 2'
