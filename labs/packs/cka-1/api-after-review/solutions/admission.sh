# The API server keeps exiting. Its log names an admission plugin that doesn't exist.
eventually 'crictl logs $(crictl ps -a --name kube-apiserver -q | head -n 1) 2>&1 | grep NodeRestrictions'
echo --enable-admission-plugins > /opt/incident/flag.txt

# The kubelet restarts the Pod when its manifest changes.
sed -i s/NodeRestrictions/NodeRestriction/ /etc/kubernetes/manifests/kube-apiserver.yaml
eventually 'kubectl get --raw /readyz'
