apiVersion: batch/v1
kind: Job
metadata: {name: invoices}
spec:
  template:
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers:
      - name: invoices
        image: busybox:1.37
        command: [sh, -c, echo waiting for the printer; exec sleep infinity]
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: ovens}
spec:
  schedule: "* * * * *"
  suspend: true
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 1
          containers:
          - name: ovens
            image: busybox:1.37
            command: [echo, temperatures recorded]
