apiVersion: apps/v1
kind: Deployment
metadata: {name: planner}
spec:
  selector: {matchLabels: {app: planner}}
  template:
    metadata: {labels: {app: planner}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: planner
        image: curlimages/curl
        command: [sleep, infinity]
