# task: ingress, egress
# Look up the numbers of the ports named `http`.
form=$(kubectl -n ballot get deploy form -o jsonpath='{..ports[?(@.name=="http")].containerPort}')
tally=$(kubectl -n ballot get deploy tally -o jsonpath='{..ports[?(@.name=="http")].containerPort}')

# Close both directions for every Pod, except for DNS. Egress within the namespace can stay open,
# because the ingress rules already restrict it.
kubectl -n ballot apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: default}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  egress:
  - to: [{podSelector: {}}]
  - to:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
      podSelector: {matchLabels: {k8s-app: kube-dns}}
    ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
END

# Make the two exceptions. A label of your own can select the namespace too.
kubectl label namespace $edge voters=true
kubectl -n ballot apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: form}
spec:
  podSelector: {matchLabels: {app: form}}
  ingress:
  - from: [{namespaceSelector: {matchLabels: {voters: "true"}}}]
    ports: [{port: $form}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: tally}
spec:
  podSelector: {matchLabels: {app: tally}}
  ingress:
  - from: [{podSelector: {matchLabels: {app: form}}}]
    ports: [{port: $tally}]
END
