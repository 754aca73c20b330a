# Look up the class, and the Services' ports.
kubectl get gatewayclasses
next_port=$(kubectl -n $ns get service next -o jsonpath='{.spec.ports[0].port}')

# The rule with the header is more specific, so it wins.
kubectl -n $ns apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: kitchen}
spec:
  gatewayClassName: nginx
  listeners: [{name: http, port: 80, protocol: HTTP}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: site}
spec:
  parentRefs: [{name: kitchen}]
  hostnames: [$site]
  rules:
  - matches: [{headers: [{name: X-Channel, value: $channel}]}]
    backendRefs: [{name: next, port: $next_port}]
  - backendRefs:
    - {name: current, port: 80, weight: $((100 - share))}
    - {name: next, port: $next_port, weight: $share}
END

# Test it through the Gateway's Service.
kubectl -n $ns wait --for=create service/kitchen-nginx --timeout=120s
address=$(kubectl -n $ns get service kitchen-nginx -o jsonpath='{.spec.clusterIP}')
eventually "curl -fsSm 5 -H 'Host: $site' $address"
