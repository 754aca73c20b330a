# task: zone, record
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

# Each replica reloads the file on its own, so ask them all.
for address in $(kubectl -n kube-system get pods -l k8s-app=kube-dns -o jsonpath='{..podIP}'); do
  eventually "dig +short @$address licence.example.com | grep 192.0.2.$licence"
done
