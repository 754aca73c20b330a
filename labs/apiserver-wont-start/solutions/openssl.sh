# task: repair
# etcd's log shows the problem from the other side.
crictl logs --tail 3 $(crictl ps --name etcd -q)

# The same key and subject, signed by the CA that etcd trusts.
cd /etc/kubernetes/pki
openssl req -new -key apiserver-etcd-client.key -subj /CN=kube-apiserver-etcd-client -out /root/client.csr
printf 'keyUsage=critical,digitalSignature,keyEncipherment\nextendedKeyUsage=clientAuth\n' > /root/client.ext
openssl x509 -req -in /root/client.csr -CA etcd/ca.crt -CAkey etcd/ca.key -CAcreateserial -days 365 -extfile /root/client.ext -out apiserver-etcd-client.crt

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
