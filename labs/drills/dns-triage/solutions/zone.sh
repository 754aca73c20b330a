# CoreDNS answers, but its kubernetes plugin serves another zone than the Pods search.
kubectl -n kube-system describe configmap coredns
grep clusterDomain /var/lib/kubelet/config.yaml
kubectl -n kube-system get configmap coredns -o yaml |
  sed -E 's/(kubernetes|disable success|disable denial) [a-z0-9.]+/\1 cluster.local/' | kubectl replace -f -

# optional: CoreDNS reloads the file by itself, within two minutes
kubectl -n kube-system rollout restart deploy/coredns
kubectl -n kube-system rollout status deploy/coredns --timeout=120s
eventually 'dig +short @10.96.0.10 $service.$ns.svc.cluster.local | grep ^10.96'
