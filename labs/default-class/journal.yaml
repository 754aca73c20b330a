apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: journal
  namespace: {{ space }}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: journal
  namespace: {{ space }}
spec:
  selector:
    matchLabels:
      app: journal
  template:
    metadata:
      labels:
        app: journal
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: journal
        image: busybox:1.37
        command: [sh, -c, "date >> /data/entries && exec sleep infinity"]
        volumeMounts:
        - name: data
          mountPath: /data
      volumes:
      - name: data
        persistentVolumeClaim:
          claimName: journal
