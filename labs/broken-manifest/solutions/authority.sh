# task: repair
# The container exits at once, because it can't see /etc/kubernetes/pki/ca.crt.
crictl ps -a
crictl logs --tail 3 $(crictl ps -a --name etcd -q | head -1)

# It is the wrong file anyway: etcd's own CA has signed its clients' certificates.
openssl x509 -noout -issuer -in /etc/kubernetes/pki/apiserver-etcd-client.crt
sed -i 's|=/etc/kubernetes/pki/ca.crt|=/etc/kubernetes/pki/etcd/ca.crt|' /etc/kubernetes/manifests/etcd.yaml

# task: serve
# The kubelet starts etcd from the changed file, and the API server reconnects by itself.
eventually 'kubectl --request-timeout=5s get --raw /readyz'
kubectl get configmap $treasure
