apiVersion: v1
kind: ConfigMap
metadata: {name: storefront}
data:
  default.conf: |
    server {
      listen 80;
      root /usr/share/nginx/html;
      access_log /logs/requests.log;
      error_log /logs/problems.log;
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
      containers:
      - name: web
        image: nginx:1.28
        readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 2}
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}, {name: logs, mountPath: /logs}]
      volumes:
      - {name: config, configMap: {name: storefront}}
      - {name: logs, hostPath: {path: /var/log/storefront}}
