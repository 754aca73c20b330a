apiVersion: v1
kind: ConfigMap
metadata: {name: codes}
data:
  default.conf: |
    server { listen {{ api }}; listen {{ metrics }}; return 200 "locker codes\n"; }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: codes}
spec:
  selector: {matchLabels: {app: codes}}
  template:
    metadata: {labels: {app: codes}}
    spec:
      volumes: [{name: config, configMap: {name: codes}}]
      containers:
      - name: codes
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
        ports: [{name: api, containerPort: {{ api }}}, {name: metrics, containerPort: {{ metrics }}}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: closed}
spec: {podSelector: {}, policyTypes: [Ingress]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: {{ leftover }}}
spec: {podSelector: {}, ingress: [{from: [{podSelector: {}}]}]}
