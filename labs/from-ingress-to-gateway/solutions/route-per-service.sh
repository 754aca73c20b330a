# Read the paths and the port of `atlas` from the Ingress.
atlas() { kubectl -n trails get ingress club -o jsonpath="{.spec.rules[0].http.paths[$1].$2}"; }
prefix=$(atlas 1 path | tr -d /)
page=$(atlas 2 path | tr -d /)
port=$(atlas 1 backend.service.port.number)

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
  - matches: [{path: {value: /$prefix}}, {path: {type: Exact, value: /$page}}]
    backendRefs: [{name: atlas, port: $port}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: news}
spec:
  parentRefs: [{name: club, sectionName: secure}]
  rules:
  - backendRefs: [{name: news, port: 80}]
END

# optional: this only waits until the new address works
for attempt in $(seq 100); do
  address=$(kubectl -n trails get service club-nginx -o jsonpath='{..ingress[0].ip}')
  curl -fsSm 2 --cacert /root/club.crt --resolve "$site:443:$address" "https://$site/" && break
  sleep 0.3
done

# Now the Ingress can go.
kubectl -n trails delete ingress club
