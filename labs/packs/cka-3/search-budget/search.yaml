apiVersion: apps/v1
kind: Deployment
metadata:
  name: search
  namespace: {{ ns }}
spec:
  replicas: 2
  selector:
    matchLabels:
      app: search
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  template:
    metadata:
      labels:
        app: search
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: engine
        image: busybox:1.37
        command: [sleep, infinity]
        resources:
          requests:
            cpu: 40m
            memory: 70Mi
      - name: proxy
        image: nginx:1.28
        resources:
          requests:
            cpu: 10m
            memory: 30Mi
