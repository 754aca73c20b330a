apiVersion: apps/v1
kind: Deployment
metadata: {name: scanner}
spec:
  selector: {matchLabels: {app: scanner}}
  template:
    metadata: {labels: {app: scanner}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {device: scanner}
      containers: [{name: scanner, image: "nginx:1.28"}]
