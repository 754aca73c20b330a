apiVersion: apps/v1
kind: Deployment
metadata: {name: render}
spec:
  replicas: 2
  selector: {matchLabels: {app: render}}
  template:
    metadata: {labels: {app: render}}
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions: [{key: node-role.kubernetes.io/{{ role }}, operator: Exists}]
      containers: [{name: web, image: "nginx:1.27"}]
