# The first `forward` that matches wins, so the zone's goes before the existing one.
kubectl -n kube-system get configmap coredns -o jsonpath='{.data.Corefile}' > Corefile
sed -i '/^\.:53/r /dev/stdin' Corefile <<END
    forward $zone 192.168.10.160:$port
    hosts {
        192.0.2.$licence licence.example.com
        fallthrough
    }
END
kubectl -n kube-system create configmap coredns --from-file=Corefile --dry-run=client -o yaml |
  kubectl replace -f -

# optional: this only waits until every replica has reloaded it.
for address in $(kubectl -n kube-system get pods -l k8s-app=kube-dns -o jsonpath='{..podIP}'); do
  for attempt in $(seq 200); do
    dig +short "@$address" licence.example.com | grep "^192.0.2.$licence" && break
    sleep 0.3
  done
done
