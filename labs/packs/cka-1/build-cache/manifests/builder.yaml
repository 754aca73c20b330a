apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: cache}
spec:
  storageClassName: {{ class }}
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: builder}
spec:
  selector: {matchLabels: {app: builder}}
  strategy: {type: Recreate}
  template:
    metadata: {labels: {app: builder}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: cache, persistentVolumeClaim: {claimName: cache}}]
      containers:
      - name: builder
        image: busybox:1.37
        command: [sleep, infinity]
        volumeMounts: [{name: cache, mountPath: /cache}]
