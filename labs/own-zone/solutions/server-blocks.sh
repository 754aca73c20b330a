# Give each zone its own block. At a terminal, you would use kubectl edit.
kubectl -n kube-system get configmap coredns -o jsonpath='{.data.Corefile}' > Corefile
cat >> Corefile <<END
$zone:53 {
    errors
    forward . 192.168.10.160:$port
}
licence.example.com:53 {
    hosts {
        192.0.2.$licence licence.example.com
    }
}
END
kubectl -n kube-system create configmap coredns --from-file=Corefile --dry-run=client -o yaml |
  kubectl replace -f -

# optional: CoreDNS would reload the file, but a restart also proves that it is valid
kubectl -n kube-system rollout restart deploy/coredns
kubectl -n kube-system rollout status deploy/coredns --timeout=120s

# optional: this only waits until it works
for attempt in $(seq 100); do
  kubectl exec deploy/planner -- nslookup -type=a licence.example.com && break
  sleep 0.3
done
