apiVersion: v1
kind: ConfigMap
metadata: {name: catalogue}
data:
  nginx.conf: |
    events {}
    http {
      server {
        listen 443 ssl;
        ssl_certificate /etc/tls/tls.crt;
        ssl_certificate_key /etc/tls/tls.key;
        ssl_protocols TLSv1.2 TLSv1.3;
        root /srv/www;
        location /staff/ { return 403; }
      }
    }
---
apiVersion: v1
kind: ConfigMap
metadata: {name: pages}
data:
  index: "{{ books }} books\n"
  export: "name,address\n"
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: catalogue}
spec:
  replicas: 2
  selector: {matchLabels: {app: catalogue}}
  strategy: {rollingUpdate: {maxSurge: 2, maxUnavailable: 0}}
  template:
    metadata: {labels: {app: catalogue}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: nginx
        image: nginx:1.27
        readinessProbe: {tcpSocket: {port: 443}, periodSeconds: 1, timeoutSeconds: 10}
        volumeMounts:
        - {name: config, mountPath: /etc/nginx}
        - {name: tls, mountPath: /etc/tls}
        - {name: pages, mountPath: /srv/www}
      volumes:
      - {name: config, configMap: {name: catalogue}}
      - {name: tls, secret: {secretName: catalogue-tls}}
      - name: pages
        configMap:
          name: pages
          items: [{key: index, path: index.html}, {key: export, path: {{ private }}/export.csv}]
