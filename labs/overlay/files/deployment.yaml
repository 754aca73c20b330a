apiVersion: apps/v1
kind: Deployment
metadata:
  name: timetable
spec:
  replicas: 1
  selector:
    matchLabels:
      app: timetable
  template:
    metadata:
      labels:
        app: timetable
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: nginx:1.27
        envFrom:
        - configMapRef:
            name: timetable
