# task: ingress
# Select every Pod, including future ones, and allow nothing.
kubectl -n ballot apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: no-ingress}
spec:
  podSelector: {}
  policyTypes: [Ingress]
END

# Policies add up, so each exception gets its own. Every namespace has a label with its name, and a
# podSelector alone means the policy's own namespace.
kubectl -n ballot apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: to-form}
spec:
  podSelector: {matchLabels: {app: form}}
  ingress:
  - from:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $edge}}
    ports: [{port: http}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: to-tally}
spec:
  podSelector: {matchLabels: {app: tally}}
  ingress:
  - from: [{podSelector: {matchLabels: {app: form}}}]
    ports: [{port: http}]
END

# task: egress
# Find the label of the DNS Pods.
kubectl -n kube-system get pods --show-labels

# Close egress for every Pod, except to those. Both selectors are in one item, so both must match.
kubectl -n ballot apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: only-dns}
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
  - to:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
      podSelector: {matchLabels: {k8s-app: kube-dns}}
    ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
END

# A connection must be allowed at both ends, so the form needs a rule of its own.
kubectl -n ballot apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: from-form}
spec:
  podSelector: {matchLabels: {app: form}}
  policyTypes: [Egress]
  egress:
  - to: [{podSelector: {matchLabels: {app: tally}}}]
END
