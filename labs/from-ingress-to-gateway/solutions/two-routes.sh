# Read the paths and the port of `atlas` from the Ingress.
atlas() { kubectl -n trails get ingress club -o jsonpath="{.spec.rules[0].http.paths[$1].$2}"; }
prefix=$(atlas 1 path | tr -d /)
page=$(atlas 2 path | tr -d /)
port=$(atlas 1 backend.service.port.number)

# The Gateway takes over the Ingress's class and certificate.
kubectl -n trails get ingress club -o yaml
kubectl -n trails apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: club}
spec:
  gatewayClassName: nginx
  listeners:
  - {name: http, port: 80, protocol: HTTP}
  - {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: club-tls}]}}
END

# One route redirects, and the other takes over the Ingress's rules.
kubectl -n trails apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: redirect}
spec:
  parentRefs: [{name: club, sectionName: http}]
  hostnames: [$site]
  rules:
  - filters: [{type: RequestRedirect, requestRedirect: {scheme: https, statusCode: 301}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: site}
spec:
  parentRefs: [{name: club, sectionName: https}]
  hostnames: [$site]
  rules:
  - matches: [{path: {type: PathPrefix, value: /}}]
    backendRefs: [{name: news, port: 80}]
  - matches: [{path: {type: PathPrefix, value: /$prefix}}]
    backendRefs: [{name: atlas, port: $port}]
  - matches: [{path: {type: Exact, value: /$page}}]
    backendRefs: [{name: atlas, port: $port}]
END

# optional: this only waits until the new address works
for attempt in $(seq 100); do
  address=$(kubectl -n trails get service club-nginx -o jsonpath='{..ingress[0].ip}')
  curl -fsSm 2 --cacert /root/club.crt --resolve "$site:443:$address" "https://$site/" && break
  sleep 0.3
done

# Now the Ingress can go.
kubectl -n trails delete ingress club
