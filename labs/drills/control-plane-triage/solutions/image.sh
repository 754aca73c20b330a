# One component can't pull its image. The others show which version is right.
kubectl -n kube-system get pods
grep image: /etc/kubernetes/manifests/kube-*.yaml

# The kubelet restarts the Pod when its manifest changes.
sed -i s/:v11/:v1/ $(grep -l :v11 /etc/kubernetes/manifests/*.yaml)
kubectl -n $ns rollout status deploy/$app --timeout=120s
