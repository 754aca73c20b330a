# The empty selector means every Pod. The second rule has no `to`, so it allows any destination.
kubectl -n $ns apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: egress}
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
  - to: [{ipBlock: {cidr: $cidr}}]
    ports: [{port: $port}]
  - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
END
