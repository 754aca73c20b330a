# In kubectl edit, you would add the line below `ready`.
kubectl -n kube-system get configmap coredns -o yaml |
  sed "s/^\( *\)ready$/&\n\1rewrite name $old.corp.example $service.$ns.svc.cluster.local/" |
  kubectl replace -f -

# optional: CoreDNS reloads the file by itself, within two minutes
kubectl -n kube-system rollout restart deploy/coredns
kubectl -n kube-system rollout status deploy/coredns --timeout=120s
eventually 'dig +short @10.96.0.10 $old.corp.example | grep 10.96'
