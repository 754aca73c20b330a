# The Secret's namespace must agree to its use.
kubectl apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: edge, namespace: certs}
spec:
  from: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: edge}]
  to: [{group: "", kind: Secret, name: site-tls}]
END

# Every namespace has a label with its name. kubectl edit works too.
kubectl -n edge patch gateway edge --type=json -p "
- op: add
  path: /spec/listeners/-
  value:
    name: https
    port: 443
    protocol: HTTPS
    hostname: $site
    tls: {certificateRefs: [{name: site-tls, namespace: certs}]}
    allowedRoutes:
      namespaces:
        from: Selector
        selector: {matchLabels: {kubernetes.io/metadata.name: $ns}}"

# The route must name the Gateway's namespace.
sales_port=$(kubectl -n $ns get service sales -o jsonpath='{.spec.ports[0].port}')
kubectl -n $ns apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: site}
spec:
  parentRefs: [{name: edge, namespace: edge, sectionName: https}]
  hostnames: [$site]
  rules:
  - matches: [{path: {type: PathPrefix, value: /$prefix}}]
    filters:
    - type: URLRewrite
      urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}
    backendRefs: [{name: sales, port: $sales_port}]
  - backendRefs: [{name: web, port: 80}]
END

# Test it through the Gateway's Service.
address=$(kubectl -n edge get service edge-nginx -o jsonpath='{.spec.clusterIP}')
eventually "curl -fsSm 5 --cacert /opt/edge/site.crt --resolve $site:443:$address https://$site/$prefix/seats"
