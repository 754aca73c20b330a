apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ app }}}
spec:
  selector: {matchLabels: {app: {{ app }}}}
  template:
    metadata: {labels: {app: {{ app }}}}
    spec:
      containers:
      - name: web
        image: hashicorp/http-echo
        args: ["-listen=:{{ port }}", -text=ok]
        ports: [{name: http, containerPort: {{ port }}}]
