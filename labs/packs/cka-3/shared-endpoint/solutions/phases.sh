# Start from the stored configuration, and store the result.
kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data.ClusterConfiguration}' |
  sed "s/^apiServer: {}/apiServer: {certSANs: [192.168.10.$host]}/" > /root/cluster.yaml
echo "controlPlaneEndpoint: $name:6443" >> /root/cluster.yaml

# kubeadm keeps a certificate that exists. The endpoint's name gets into a new one by itself.
mv /etc/kubernetes/pki/apiserver.{crt,key} /root/
kubeadm init phase certs apiserver --config /root/cluster.yaml

# optional: the API server also notices the new files by itself
crictl stop $(crictl ps --name kube-apiserver -q)
eventually 'kubectl --server https://$name:6443 get --raw /readyz'
kubeadm init phase upload-config kubeadm --config /root/cluster.yaml

# Joining nodes take the address from the kubeconfig in this ConfigMap.
kubectl -n kube-public get configmap cluster-info -o yaml |
  sed "s,https://192.168.10.150:6443,https://$name:6443,; /resourceVersion:/d" | kubectl replace -f -
