apiVersion: batch/v1
kind: Job
metadata:
  name: orders
  namespace: bakery
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: orders
        image: busybox:1.37
        command:
        - sh
        - -c
        - |
          if mkdir "/spool/$RUN" 2>/dev/null; then echo 'the mill is busy'; exit 1; fi
          echo 'flour ordered' | tee /spool/receipt
        env:
        - name: RUN
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['batch.kubernetes.io/controller-uid']
        volumeMounts:
        - name: spool
          mountPath: /spool
      volumes:
      - name: spool
        hostPath:
          path: /var/spool/orders
          type: DirectoryOrCreate
