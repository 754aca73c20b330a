# The API server keeps exiting. Its log names a file that doesn't exist.
eventually 'crictl logs $(crictl ps -a --name kube-apiserver -q | head -n 1) 2>&1 | grep api-server.crt'
ls /etc/kubernetes/pki
echo --tls-cert-file > /opt/incident/flag.txt

# The kubelet restarts the Pod when its manifest changes.
sed -i s/api-server.crt/apiserver.crt/ /etc/kubernetes/manifests/kube-apiserver.yaml
eventually 'kubectl get --raw /readyz'
