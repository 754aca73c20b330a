# Policies add up, and the second one lets in every Pod of the namespace.
kubectl -n $ns describe networkpolicies
other=$(kubectl -n $ns get networkpolicies -o name | grep -v /closed)
kubectl -n $ns delete $other

# The scanners' two selectors are in one item, so both must match.
kubectl -n $ns apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: codes}
spec:
  podSelector: {matchLabels: {app: codes}}
  ingress:
  - from:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $depot}}
      podSelector: {matchLabels: {app: scanner}}
    ports: [{port: $api}]
  - from:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
    ports: [{port: $metrics}]
END

# Test it from a scanner.
eventually "kubectl -n $depot exec deploy/scanner -- curl -fsSm 3 codes.$ns:$api"
