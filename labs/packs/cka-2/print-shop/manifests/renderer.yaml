apiVersion: apps/v1
kind: Deployment
metadata: {name: renderer}
spec:
  replicas: 2
  selector: {matchLabels: {app: renderer}}
  template:
    metadata: {labels: {app: renderer}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: renderer
        image: busybox:1.37
        command: [sleep, infinity]
