apiVersion: v1
kind: ConfigMap
metadata: {name: records}
data:
  default.conf: |
    server { listen {{ port }}; return 200 "3 prescriptions\n"; }
    server { listen 80; listen 9000; return 200 "all patient files\n"; }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: records}
spec:
  selector: {matchLabels: {app: records}}
  template:
    metadata: {labels: {app: records}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: config, configMap: {name: records}}]
      containers:
      - name: records
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
        ports: [{name: api, containerPort: {{ port }}}, {name: admin, containerPort: 9000}]
        readinessProbe: {tcpSocket: {port: admin}, periodSeconds: 1, timeoutSeconds: 10}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: closed}
spec:
  podSelector: {}
  policyTypes: [Ingress]
