# CoreDNS runs and listens on port 53, but its Service sends queries to another port.
kubectl -n kube-system get pods -l k8s-app=kube-dns
kubectl -n kube-system describe service kube-dns

# The first two ports are for UDP and TCP.
kubectl -n kube-system patch service kube-dns --type=json -p '[
  {op: replace, path: /spec/ports/0/targetPort, value: 53},
  {op: replace, path: /spec/ports/1/targetPort, value: 53}]'
eventually 'dig +short @10.96.0.10 $service.$ns.svc.cluster.local | grep ^10.96'
