# The rule without matches takes whatever the other doesn't.
kubectl -n $ns apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: player}
spec:
  parentRefs: [{name: $gateway}]
  hostnames: [$host]
  rules:
  - matches: [{headers: [{name: $header, value: $value}]}]
    backendRefs: [{name: beta, port: 80}]
  - backendRefs: [{name: stable, port: 80}]
END
address=$(kubectl -n $ns get gateway $gateway -o jsonpath='{.status.addresses[0].value}')
eventually 'curl -fsSm 5 -H "Host: $host" -H "$header: $value" $address'
