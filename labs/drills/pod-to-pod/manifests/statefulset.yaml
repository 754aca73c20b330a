apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ app }}}
spec:
  replicas: 2
  serviceName: {{ domain }}
  podManagementPolicy: Parallel
  selector: {matchLabels: {cluster: {{ app }}}}
  template:
    metadata: {labels: {cluster: {{ app }}}}
    spec:
      containers: [{name: member, image: "nginx:1.28"}]
