apiVersion: v1
kind: LimitRange
metadata: {name: containers}
spec:
  limits:
  - type: Container
    defaultRequest: {cpu: 10m, memory: 32Mi}
    default: {cpu: 100m, memory: 64Mi}
    max: {memory: {{ most }}Mi}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: dispatch}
spec:
  selector: {matchLabels: {app: dispatch}}
  template:
    metadata: {labels: {app: dispatch}}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
      - {name: maps, image: "busybox:1.37", command: [echo, maps loaded]}
      containers:
      - {name: router, image: "nginx:1.28"}
      - {name: radio, image: "busybox:1.37", command: [sleep, infinity]}
