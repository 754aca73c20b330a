apiVersion: apps/v1
kind: Deployment
metadata:
  name: inventory
  namespace: museum
spec:
  selector:
    matchLabels:
      app: inventory
  strategy:
    type: Recreate
  template:
    metadata:
      labels:
        app: inventory
    spec:
      containers:
      - name: redis
        image: redis:7.4
        readinessProbe:
          tcpSocket:
            port: 6379
          periodSeconds: 1
          timeoutSeconds: 10
        volumeMounts:
        - name: data
          mountPath: /data
      volumes:
      - name: data
        persistentVolumeClaim:
          claimName: inventory
