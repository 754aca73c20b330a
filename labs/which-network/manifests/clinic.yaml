apiVersion: apps/v1
kind: Deployment
metadata: {name: records}
spec:
  selector: {matchLabels: {app: records}}
  template:
    metadata: {labels: {app: records}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {kubernetes.io/hostname: node01}
      containers:
      - name: records
        image: hashicorp/http-echo
        args: ["-listen=:{{ port }}", "-text=patient records"]
---
apiVersion: v1
kind: Service
metadata: {name: records}
spec:
  selector: {app: records}
  ports: [{port: 80, targetPort: {{ port }}}]
{% for client in ["reception", "kiosk"] %}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ client }}}
spec:
  selector: {matchLabels: {app: {{ client }}}}
  template:
    metadata: {labels: {app: {{ client }}}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {kubernetes.io/hostname: controlplane}
      tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]
      containers:
      - name: {{ client }}
        image: busybox:1.37
        command: [sleep, infinity]
{% endfor %}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: records}
spec:
  podSelector: {matchLabels: {app: records}}
  ingress:
  - from: [{podSelector: {matchLabels: {app: reception}}}]
    ports: [{port: {{ port }}}]
