apiVersion: apps/v1
kind: Deployment
metadata: {name: dispenser}
spec:
  selector: {matchLabels: {app: dispenser}}
  template:
    metadata: {labels: {app: dispenser}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: dispenser
        image: curlimages/curl
        command: [sleep, infinity]
