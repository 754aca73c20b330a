apiVersion: apps/v1
kind: Deployment
metadata: {name: timetable}
spec:
  replicas: 2
  selector: {matchLabels: {app: timetable}}
  strategy: {type: Recreate}
  template:
    metadata: {labels: {app: timetable}}
    spec:
      containers:
      - name: web
        image: nginx:1.26
        env: [{name: SEASON, value: winter}]
