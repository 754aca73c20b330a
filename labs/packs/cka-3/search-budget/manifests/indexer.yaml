apiVersion: apps/v1
kind: Deployment
metadata: {name: indexer}
spec:
  selector: {matchLabels: {app: indexer}}
  template:
    metadata: {labels: {app: indexer}}
    spec:
      containers:
      - name: indexer
        image: registry.k8s.io/pause:3.10
        resources: {requests: {cpu: 100m, memory: 200Mi}}
