apiVersion: batch/v1
kind: Job
metadata:
  name: payroll
  namespace: office
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: payroll
        image: busybox:1.37
        command: [/app/payroll]
        volumeMounts:
        - name: app
          mountPath: /app
      volumes:
      - name: app
        configMap:
          name: programs
          defaultMode: 0755
