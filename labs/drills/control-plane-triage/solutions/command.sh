# One component's container can't start: its image has no program of that name.
kubectl -n kube-system get pods
grep -A1 ' command:' /etc/kubernetes/manifests/kube-*.yaml

# The kubelet restarts the Pod when its manifest changes.
sed -i s/kube_/kube-/ $(grep -l kube_ /etc/kubernetes/manifests/*.yaml)
kubectl -n $ns rollout status deploy/$app --timeout=120s
