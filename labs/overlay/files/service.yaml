apiVersion: v1
kind: Service
metadata:
  name: timetable
spec:
  selector:
    app: timetable
  ports:
  - port: 80
