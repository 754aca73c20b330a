apiVersion: apps/v1
kind: Deployment
metadata: {name: settlement}
spec:
  selector: {matchLabels: {app: settlement}}
  template:
    metadata: {labels: {app: settlement}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {kubernetes.io/hostname: node01}
      containers:
      - {name: settlement, image: "busybox:1.37", command: [sh, /app/run], volumeMounts: [{name: app, mountPath: /app}]}
      volumes: [{name: app, secret: {secretName: program}}]
