apiVersion: apps/v1
kind: Deployment
metadata:
  name: booking
spec:
  selector:
    matchLabels: {app: booking}
  template:
    metadata:
      labels: {app: booking}
    spec:
      containers:
      - name: web
        image: nginx:1.28
        envFrom:
        - secretRef: {name: login}
---
apiVersion: v1
kind: Service
metadata:
  name: booking
spec:
  selector: {app: booking}
  ports:
  - port: 80
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: reminders
spec:
  schedule: 0 7 * * *
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
          - name: mail
            image: busybox:1.37
            command: [echo, reminding all customers]
