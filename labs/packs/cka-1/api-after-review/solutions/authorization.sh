# The API server keeps exiting. Its log names an authorization mode that doesn't exist.
eventually 'crictl logs $(crictl ps -a --name kube-apiserver -q | head -n 1) 2>&1 | grep Nodes'
echo --authorization-mode > /opt/incident/flag.txt

# The kubelet restarts the Pod when its manifest changes.
sed -i s/Nodes,RBAC/Node,RBAC/ /etc/kubernetes/manifests/kube-apiserver.yaml
eventually 'kubectl get --raw /readyz'
