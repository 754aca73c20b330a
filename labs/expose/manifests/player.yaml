apiVersion: v1
kind: ConfigMap
metadata: {name: player}
data:
  default.conf: |
    server { listen {{ web }}; return 200 "on air: {{ show }}\n"; }
    server { listen {{ stats }}; return 200 "listeners 42\n"; }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: player}
spec:
  selector: {matchLabels: {app: player}}
  template:
    metadata: {labels: {app: player}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: config, configMap: {name: player}}]
      containers:
      - name: player
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
        readinessProbe: {tcpSocket: {port: {{ stats }}}, periodSeconds: 1, timeoutSeconds: 10}
