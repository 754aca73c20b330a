# task: https
# Read the Ingress. It has the certificate's Secret and three paths: / and /$prefix are prefixes,
# but /$page is exact. The last two go to port $port of `atlas`.
kubectl -n trails get ingress club -o yaml
prefix_path=$(kubectl -n trails get ingress club -o jsonpath='{.spec.rules[0].http.paths[1].path}')
exact_path=$(kubectl -n trails get ingress club -o jsonpath='{.spec.rules[0].http.paths[2].path}')
atlas_port=$(kubectl -n trails get service atlas -o jsonpath='{.spec.ports[0].port}')

# The Gateway has the port and the certificate. It needs the class of the installed controller.
kubectl get gatewayclasses
kubectl -n trails apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: club}
spec:
  gatewayClassName: nginx
  listeners:
  - name: https
    port: 443
    protocol: HTTPS
    tls: {certificateRefs: [{name: club-tls}]}
END

# An HTTPRoute takes over the paths, with the same types. sectionName ties it to that listener.
kubectl -n trails apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: site}
spec:
  parentRefs: [{name: club, sectionName: https}]
  hostnames: [$site]
  rules:
  - matches: [{path: {type: PathPrefix, value: /}}]
    backendRefs: [{name: news, port: 80}]
  - matches: [{path: {type: PathPrefix, value: $prefix_path}}]
    backendRefs: [{name: atlas, port: $atlas_port}]
  - matches: [{path: {type: Exact, value: $exact_path}}]
    backendRefs: [{name: atlas, port: $atlas_port}]
END

# The Gateway gets an address of its own. Test the site there.
kubectl -n trails wait gateway/club --for=jsonpath='{.status.addresses[0].value}' --timeout=120s
address=$(kubectl -n trails get gateway club -o jsonpath='{.status.addresses[0].value}')
eventually 'curl -fsSm 5 --cacert /root/club.crt --resolve $site:443:$address https://$site/'

# task: redirect
# Plain HTTP needs a listener of its own.
kubectl -n trails patch gateway club --type=json -p '[{"op": "add", "path": "/spec/listeners/-",
  "value": {"name": "http", "port": 80, "protocol": "HTTP"}}]'

# Its route has a filter instead of a backend. A rule without matches covers every path.
kubectl -n trails apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: redirect}
spec:
  parentRefs: [{name: club, sectionName: http}]
  hostnames: [$site]
  rules:
  - filters:
    - type: RequestRedirect
      requestRedirect: {scheme: https, statusCode: 301}
END

# Look for the status and the Location header.
address=$(kubectl -n trails get gateway club -o jsonpath='{.status.addresses[0].value}')
eventually 'curl -fsSim 5 --resolve $site:80:$address http://$site/'

# task: retire
# Delete only the Ingress. The Gateway still needs the Secret and the Services.
kubectl -n trails delete ingress club
