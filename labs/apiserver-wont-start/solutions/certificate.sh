# task: repair
# kubectl is no help, so ask the runtime for the API server's last words.
crictl ps -a --name kube-apiserver
crictl logs --tail 3 $(crictl ps -a --name kube-apiserver -q | head -1)

# Compare the certificate that it presents to etcd with those on the node.
grep -e --etcd-certfile -e --etcd-keyfile /etc/kubernetes/manifests/kube-apiserver.yaml
ls /etc/kubernetes/pki
openssl x509 -noout -issuer -in /etc/kubernetes/pki/apiserver-etcd-client.crt

# Use the one that etcd's CA signed for it, and its key.
sed -i -e 's|--etcd-certfile=.*|--etcd-certfile=/etc/kubernetes/pki/apiserver-etcd-client.crt|' \
  -e 's|--etcd-keyfile=.*|--etcd-keyfile=/etc/kubernetes/pki/apiserver-etcd-client.key|' \
  /etc/kubernetes/manifests/kube-apiserver.yaml

# task: serve
# The kubelet notices the changed file and starts a new Pod.
eventually 'kubectl get --raw /readyz'
kubectl get configmap $treasure
