apiVersion: apps/v1
kind: Deployment
metadata: {name: signals}
spec:
  replicas: 2
  selector: {matchLabels: {line: {{ line }}}}
  template:
    metadata: {labels: {line: {{ line }}}}
    spec:
      containers: [{name: signals, image: "nginx:1.26"}]
