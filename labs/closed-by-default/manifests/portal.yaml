apiVersion: v1
kind: ConfigMap
metadata: {name: portal}
data:
  default.conf: |
    server { listen 80; listen 53; return 200 "welcome\n"; }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: portal}
spec:
  selector: {matchLabels: {app: portal}}
  template:
    metadata: {labels: {app: portal}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: config, configMap: {name: portal}}]
      containers:
      - name: portal
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
