# kube-proxy belongs to a DaemonSet, $app has an emptyDir, and $pod has no controller.
kubectl drain node01 --ignore-daemonsets --delete-emptydir-data --force
kubectl -n $ns rollout status deploy/$app --timeout=120s
