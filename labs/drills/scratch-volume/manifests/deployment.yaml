apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ app }}}
spec:
  selector: {matchLabels: {app: {{ app }}}}
  template:
    metadata: {labels: {app: {{ app }}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: writer
        image: busybox:1.37
        command: [sh, -c, "mkdir -p {{ path }}; echo notice-{{ notice }} > {{ path }}/index.html; exec sleep infinity"]
      - name: web
        image: nginx:1.28
