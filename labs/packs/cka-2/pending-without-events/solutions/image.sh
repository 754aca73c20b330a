# The scheduler's image can't be pulled, because its name is misspelt.
kubectl -n kube-system get pods
grep image: /etc/kubernetes/manifests/*.yaml
sed -i s/kube-schedular/kube-scheduler/ /etc/kubernetes/manifests/kube-scheduler.yaml
kubectl -n $space rollout status deploy/$app --timeout=120s
