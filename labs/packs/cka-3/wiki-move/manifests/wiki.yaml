apiVersion: v1
kind: PersistentVolume
metadata: {name: old-array}
spec:
  storageClassName: array
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  hostPath: {path: /mnt/old-array}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: wiki}
spec:
  storageClassName: array
  volumeName: old-array
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: wiki}
spec:
  selector: {matchLabels: {app: wiki}}
  template:
    metadata: {labels: {app: wiki}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: data, persistentVolumeClaim: {claimName: wiki}}]
      containers:
      - name: wiki
        image: busybox:1.37
        command: [sleep, infinity]
        volumeMounts: [{name: data, mountPath: /data}]
