# task: repair
# kubectl is no help, so ask the runtime for the API server's last words.
crictl ps -a --name kube-apiserver
crictl logs --tail 3 $(crictl ps -a --name kube-apiserver -q | head -1)

# Compare the CA that it trusts with the one that signed etcd's certificate.
grep -e --etcd-cafile /etc/kubernetes/manifests/kube-apiserver.yaml
openssl x509 -noout -issuer -in /etc/kubernetes/pki/etcd/server.crt

# etcd has a CA of its own.
sed -i 's|--etcd-cafile=.*|--etcd-cafile=/etc/kubernetes/pki/etcd/ca.crt|' /etc/kubernetes/manifests/kube-apiserver.yaml

# task: serve
# The kubelet notices the changed file and starts a new Pod.
eventually 'kubectl get --raw /readyz'
kubectl get configmap $treasure
