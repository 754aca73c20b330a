apiVersion: v1
kind: ConfigMap
metadata: {name: form}
data:
  default.conf: |
    server { listen {{ form_port }}; listen 9000; return 200 "ballot paper\n"; }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: form}
spec:
  selector: {matchLabels: {app: form}}
  template:
    metadata: {labels: {app: form}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: config, configMap: {name: form}}]
      containers:
      - name: form
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
        ports: [{name: http, containerPort: {{ form_port }}}, {name: debug, containerPort: 9000}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: tally}
data:
  default.conf: |
    server { listen {{ tally_port }}; listen 9000; return 200 "vote counted\n"; }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: tally}
spec:
  selector: {matchLabels: {app: tally}}
  template:
    metadata: {labels: {app: tally}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: config, configMap: {name: tally}}]
      containers:
      - name: tally
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
        ports: [{name: http, containerPort: {{ tally_port }}}, {name: debug, containerPort: 9000}]
