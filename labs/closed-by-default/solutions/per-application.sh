# Close both directions for every Pod, except for DNS.
kubectl -n ballot apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: default}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  egress:
  - to:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
      podSelector: {matchLabels: {k8s-app: kube-dns}}
    ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
END

# The connection from the form to the tally must be allowed at both ends.
kubectl -n ballot apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: form}
spec:
  podSelector: {matchLabels: {app: form}}
  ingress:
  - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $edge}}}]
    ports: [{port: http}]
  egress:
  - to: [{podSelector: {matchLabels: {app: tally}}}]
    ports: [{port: http}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: tally}
spec:
  podSelector: {matchLabels: {app: tally}}
  ingress:
  - from: [{podSelector: {matchLabels: {app: form}}}]
    ports: [{port: http}]
END
