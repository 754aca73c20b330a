apiVersion: v1
kind: ConfigMap
metadata: {name: sales, namespace: {{ ns }}}
data:
  default.conf: |
    server { listen 80; return 200 "sales {{ mark }} got $uri.\n"; }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: sales, namespace: {{ ns }}}
spec:
  selector: {matchLabels: {app: sales}}
  template:
    metadata: {labels: {app: sales}}
    spec:
      volumes: [{name: config, configMap: {name: sales}}]
      containers:
      - name: sales
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: edge}
spec:
  gatewayClassName: nginx
  listeners:
  - {name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: offers, namespace: adverts}
spec:
  parentRefs: [{name: edge, namespace: edge}]
  hostnames: [{{ site }}]
  rules:
  - matches: [{path: {value: /offers}}]
    filters: [{type: RequestRedirect, requestRedirect: {hostname: adverts.example}}]
