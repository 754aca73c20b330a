# task: https, redirect
# Read the Ingress. It has the certificate's Secret and three paths: / and /$prefix are prefixes,
# but /$page is exact. The last two go to port $port of `atlas`.
kubectl -n trails get ingress club -o yaml
prefix_path=$(kubectl -n trails get ingress club -o jsonpath='{.spec.rules[0].http.paths[1].path}')
exact_path=$(kubectl -n trails get ingress club -o jsonpath='{.spec.rules[0].http.paths[2].path}')
atlas_port=$(kubectl -n trails get service atlas -o jsonpath='{.spec.ports[0].port}')

# Routes without hostnames inherit the listener's. The most specific match wins across routes.
kubectl -n trails apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: club}
spec:
  gatewayClassName: nginx
  listeners:
  - {name: plain, hostname: $site, port: 80, protocol: HTTP}
  - name: secure
    hostname: $site
    port: 443
    protocol: HTTPS
    tls: {mode: Terminate, certificateRefs: [{kind: Secret, name: club-tls}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: redirect}
spec:
  parentRefs: [{name: club, sectionName: plain}]
  rules:
  - filters: [{type: RequestRedirect, requestRedirect: {scheme: https, port: 443, statusCode: 301}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: atlas}
spec:
  parentRefs: [{name: club, sectionName: secure}]
  rules:
  - matches: [{path: {value: $prefix_path}}, {path: {type: Exact, value: $exact_path}}]
    backendRefs: [{name: atlas, port: $atlas_port}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: news}
spec:
  parentRefs: [{name: club, sectionName: secure}]
  rules:
  - backendRefs: [{name: news, port: 80}]
END

# The Gateway gets an address of its own. Test the site there.
kubectl -n trails wait gateway/club --for=jsonpath='{.status.addresses[0].value}' --timeout=120s
address=$(kubectl -n trails get gateway club -o jsonpath='{.status.addresses[0].value}')
eventually 'curl -fsSm 5 --cacert /root/club.crt --resolve $site:443:$address https://$site/'

# task: retire
# Delete only the Ingress. The Gateway still needs the Secret and the Services.
kubectl -n trails delete ingress club
