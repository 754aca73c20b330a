apiVersion: apps/v1
kind: Deployment
metadata: {name: studio}
spec:
  selector: {matchLabels: {app: studio}}
  template:
    metadata: {labels: {app: studio}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: studio
        image: curlimages/curl
        command: [sleep, infinity]
