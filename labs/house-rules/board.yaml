apiVersion: v1
kind: Namespace
metadata: {name: {{ space }} }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: board, namespace: {{ space }} }
spec:
  replicas: 2
  selector: {matchLabels: {app: board} }
  template:
    metadata: {labels: {app: board} }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: nginx:1.27
        resources: {limits: {memory: 300Mi} }
        securityContext: {privileged: true}
