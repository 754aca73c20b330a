apiVersion: apps/v1
kind: Deployment
metadata: {name: kiosk}
spec:
  selector: {matchLabels: {app: kiosk}}
  template:
    metadata: {labels: {app: kiosk}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: kiosk
        image: curlimages/curl
        command: [sleep, infinity]
