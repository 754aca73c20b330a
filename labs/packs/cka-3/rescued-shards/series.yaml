apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: series
  namespace: {{ ns }}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: series
  template:
    metadata:
      labels:
        app: series
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: series
        image: busybox:1.37
        command: [sleep, infinity]
        volumeMounts:
        - name: disk
          mountPath: /data
  volumeClaimTemplates:
  - metadata:
      name: disk
    spec:
      storageClassName: {{ class }}
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 2Gi
