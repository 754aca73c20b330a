{% for name, port, page in [['form', form_port, 'ballot paper'], ['tally', tally_port, 'vote counted']] %}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ name }}}
data:
  default.conf: |
    server { listen {{ port }}; listen 9000; return 200 "{{ page }}\n"; }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ name }}}
spec:
  selector: {matchLabels: {app: {{ name }}}}
  template:
    metadata: {labels: {app: {{ name }}}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: config, configMap: {name: {{ name }}}}]
      containers:
      - name: {{ name }}
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
        ports: [{name: http, containerPort: {{ port }}}, {name: debug, containerPort: 9000}]
{% endfor %}
