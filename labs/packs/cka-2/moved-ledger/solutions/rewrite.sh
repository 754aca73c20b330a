# Add a line to the main block of the Corefile. kubectl edit works too.
kubectl -n kube-system get configmap coredns -o jsonpath='{.data.Corefile}' > Corefile
sed -i "/^\.:53/a\    rewrite name $old ledger.$ns.svc.cluster.local" Corefile
kubectl -n kube-system create configmap coredns --from-file=Corefile --dry-run=client -o yaml |
  kubectl replace -f -

# optional: CoreDNS would reload the file, but a restart also proves that it is valid
kubectl -n kube-system rollout restart deploy/coredns
kubectl -n kube-system rollout status deploy/coredns --timeout=120s

# dnsConfig adds to what the Pod gets anyway.
kubectl -n $office patch deploy clerk -p "spec: {template: {spec: {dnsConfig: {
  searches: [$ns.svc.cluster.local], options: [{name: ndots, value: '$dots'}]}}}}"
kubectl -n $office rollout status deploy/clerk --timeout=120s

# Test both names.
eventually "kubectl -n $office exec deploy/clerk -- curl -fsSm 3 http://$old http://ledger"
