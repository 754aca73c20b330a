# Without policyTypes, this would also block all incoming connections.
kubectl -n $ns apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: worker}
spec:
  podSelector: {matchLabels: {app: worker}}
  policyTypes: [Egress]
  egress:
  - to:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $hub}}
      podSelector: {matchLabels: {app: broker}}
    ports: [{port: $first, endPort: $last}]
  - to: [{ipBlock: {cidr: 203.0.113.0/24, except: [203.0.113.$half/25]}}]
    ports: [{port: 443}]
  - to:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
      podSelector: {matchLabels: {k8s-app: kube-dns}}
    ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
END

# The broker's namespace is closed, so that end needs a policy too.
kubectl -n $hub apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: from-worker}
spec:
  podSelector: {matchLabels: {app: broker}}
  ingress:
  - from:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $ns}}
      podSelector: {matchLabels: {app: worker}}
    ports: [{port: $first, endPort: $last}]
END

# This tests DNS and both policies.
eventually "kubectl -n $ns exec deploy/worker -- curl -fsSm 3 broker.$hub:7600"
