# task: zone, record
# The Corefile is in a ConfigMap. Work on a copy, or make the same change with kubectl edit.
kubectl -n kube-system get configmap coredns -o jsonpath='{.data.Corefile}' > Corefile

# task: zone
# A query goes to the block with the longest matching zone, so a new block leaves other names alone.
cat >> Corefile <<END
$zone:53 {
    errors
    forward . 192.168.10.160:$port
}
END

# task: record
# A block for just this name doesn't hide the rest of example.com.
cat >> Corefile <<END
licence.example.com:53 {
    hosts {
        192.0.2.$licence licence.example.com
    }
}
END

# task: zone, record
# Put the file back into the ConfigMap.
kubectl -n kube-system create configmap coredns --from-file=Corefile --dry-run=client -o yaml |
  kubectl replace -f -

# optional: CoreDNS would reload the file, but a restart also proves that it is valid
kubectl -n kube-system rollout restart deploy/coredns
kubectl -n kube-system rollout status deploy/coredns --timeout=120s

# task: zone
# Nodes don't use CoreDNS, so test from a Pod.
eventually "kubectl exec deploy/planner -- nslookup -type=a kiln.$zone"

# task: record
# The licence server now has an address in every Pod.
eventually 'kubectl exec deploy/planner -- nslookup -type=a licence.example.com'
