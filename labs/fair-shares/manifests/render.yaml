apiVersion: apps/v1
kind: Deployment
metadata: {name: render}
spec:
  replicas: 3
  selector: {matchLabels: {app: render}}
  template:
    metadata: {labels: {app: render}}
    spec:
      terminationGracePeriodSeconds: 1
      tolerations: [{key: dedicated, value: studio}]
      initContainers:
      - name: fetch
        image: busybox:1.37
        command: [echo, scenes fetched]
        resources: {requests: {cpu: {{ 3 * cpu|int // 2 + 40 }}m, memory: {{ 3 * memory|int // 2 + 40 }}Mi}}
      containers: [{name: render, image: "busybox:1.37", command: [sleep, infinity]}]
