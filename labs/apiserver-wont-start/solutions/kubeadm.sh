# task: repair
# All flags are right, but etcd's log says that it rejects the client.
grep -e --etcd- /etc/kubernetes/manifests/kube-apiserver.yaml
crictl logs --tail 3 $(crictl ps --name etcd -q)

# This fails: the certificate's issuer has the name of etcd's CA, but is another one.
# optional: it only shows the fault
openssl verify -CAfile /etc/kubernetes/pki/etcd/ca.crt /etc/kubernetes/pki/apiserver-etcd-client.crt || true

# Have the CA on this node sign a new one.
kubeadm certs renew apiserver-etcd-client

# task: serve
# Move the manifest away and back, to restart the API server with the new certificate.
# optional: the kubelet retries by itself, some time later
mv /etc/kubernetes/manifests/kube-apiserver.yaml /root/
sleep 2
eventually '! pgrep -x kube-apiserver'
mv /root/kube-apiserver.yaml /etc/kubernetes/manifests/

# Wait until it is ready.
eventually 'kubectl get --raw /readyz'
kubectl get configmap $treasure
