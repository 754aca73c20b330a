# The container's last line names a flag that doesn't exist.
eventually 'crictl logs $(crictl ps -aq --name kube-apiserver | head -n 1) 2>&1 | grep "unknown flag"'

# It lacks a hyphen. The kubelet restarts the Pod when its manifest changes.
sed -i -E 's/--(secure|allow|advertise)(port|privileged|address)=/--\1-\2=/' \
  /etc/kubernetes/manifests/kube-apiserver.yaml
eventually 'kubectl get --raw /readyz'
