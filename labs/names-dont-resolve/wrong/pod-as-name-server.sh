# Asks one Pod of CoreDNS instead of its Service.
address=$(kubectl -n kube-system get pods -l k8s-app=kube-dns -o jsonpath='{.items[0].status.podIP}')
kubectl -n weather patch deploy collector -p "spec: {template: {spec: {dnsPolicy: None, dnsConfig: {
  nameservers: [$address], options: [{name: ndots, value: '5'}],
  searches: [weather.svc.cluster.local, svc.cluster.local, cluster.local]}}}}"
kubectl -n weather rollout status deploy/collector --timeout=120s
