apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ app }}}
spec:
  selector: {matchLabels: {component: {{ app }}}}
  template:
    metadata: {labels: {component: {{ app }}}}
    spec:
      containers:
      - name: server
        image: hashicorp/http-echo
        args: ["-listen=:{{ target }}", -text=page-{{ page }}]
        ports: [{name: metrics, containerPort: 9100}, {name: {{ port_name }}, containerPort: {{ target }}}]
