# Look up the numbers of the ports named `http`.
form_port=$(kubectl -n ballot get deploy form -o jsonpath='{..ports[?(@.name=="http")].containerPort}')
tally_port=$(kubectl -n ballot get deploy tally -o jsonpath='{..ports[?(@.name=="http")].containerPort}')

# Close ingress, and make the two exceptions.
kubectl label namespace "$edge" voters=true
kubectl -n ballot apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: no-ingress}
spec:
  podSelector: {}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: to-form}
spec:
  podSelector: {matchLabels: {app: form}}
  ingress:
  - from: [{namespaceSelector: {matchLabels: {voters: "true"}}}]
    ports: [{port: $form_port}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: to-tally}
spec:
  podSelector: {matchLabels: {app: tally}}
  ingress:
  - from: [{podSelector: {matchLabels: {app: form}}}]
    ports: [{port: $tally_port}]
END

# Egress within the namespace can stay open, because the ingress rules already restrict it.
kubectl -n ballot apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: egress}
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
  - to: [{podSelector: {}}]
  - to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}}]
    ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
END
