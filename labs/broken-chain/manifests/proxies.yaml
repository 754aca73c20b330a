apiVersion: v1
kind: ConfigMap
metadata: {name: orders}
data:
  default.conf: |
    server {
      listen 8080;
      proxy_connect_timeout 1s;
      location / { proxy_pass http://ledger:{{ 5894 if back == 'upstream' else 5984 }}; }
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders}
spec:
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: config, configMap: {name: orders}}]
      containers:
      - name: orders
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: storefront}
data:
  default.conf: |
    server {
      listen 8080;
      proxy_connect_timeout 1s;
      location / { return 200 "fresh bread daily\n"; }
      location /order { proxy_pass http://orders; }
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: storefront}
spec:
  selector: {matchLabels: {app: storefront}}
  template:
    metadata: {labels: {app: storefront}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: config, configMap: {name: storefront}}]
      containers:
      - name: storefront
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
