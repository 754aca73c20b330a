apiVersion: v1
kind: ConfigMap
metadata: {name: rates-1}
immutable: true
data: {CAR: "250", VAN: "420", BUS: "780", OPERATOR: "{{ mark }}"}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: booth}
spec:
  replicas: 4
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {app: booth}}
  template:
    metadata: {labels: {app: booth}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: booth
        image: busybox:1.37
        command: [sleep, infinity]
        envFrom: [{configMapRef: {name: rates-1}}]
