# task: renew
# kubeadm lists its certificates with the time that they have left.
kubeadm certs check-expiration

# It keeps their subjects and names, and signs them with the same CAs. Renewing all does no harm.
kubeadm certs renew all

# task: serve
# Move both manifests away and back, to restart the Pods with the new certificates.
# optional: the kubelet retries by itself, some time later
mv /etc/kubernetes/manifests/kube-apiserver.yaml /etc/kubernetes/manifests/etcd.yaml /root/
sleep 2
eventually '! pgrep -x etcd && ! pgrep -x kube-apiserver'
mv /root/kube-apiserver.yaml /root/etcd.yaml /etc/kubernetes/manifests/

# Wait until the API server is ready.
eventually 'kubectl get --raw /readyz'
kubectl get configmaps
