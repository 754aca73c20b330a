# The container's last line names a file that doesn't exist.
eventually 'crictl logs $(crictl ps -aq --name kube-apiserver | head -n 1) 2>&1 | grep "no such file"'
ls /etc/kubernetes/pki

# The file is in pki. The kubelet restarts the Pod when its manifest changes.
sed -i s,kubernetes/certs/,kubernetes/pki/, /etc/kubernetes/manifests/kube-apiserver.yaml
eventually 'kubectl get --raw /readyz'
