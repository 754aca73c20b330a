# The two selectors are in one item, so a client must match both.
kubectl -n $ns apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: $app}
spec:
  podSelector: {matchLabels: {app: $app}}
  policyTypes: [Ingress]
  ingress:
  - from:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $other}}
      podSelector: {matchLabels: {role: $role}}
    ports: [{port: $port}]
END
