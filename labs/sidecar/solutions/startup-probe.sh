# task: ship, finish
# Add three things to the manifest. An emptyDir, mounted in both containers, shares the trail. An
# init container with `restartPolicy: Always` is a sidecar: it starts first, and is stopped last.
# Its startup probe holds the payroll back until /tmp/ready exists.
cat > /root/payroll.yaml <<END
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
      initContainers:
      - name: $shipper
        image: busybox:1.37
        command: [/app/ship]
        restartPolicy: Always
        startupProbe:
          exec:
            command: [test, -e, /tmp/ready]
          periodSeconds: 1
          timeoutSeconds: 10
          failureThreshold: 120
        volumeMounts:
        - name: app
          mountPath: /app
        - name: audit
          mountPath: /var/log/audit
      containers:
      - name: payroll
        image: busybox:1.37
        command: [/app/payroll]
        volumeMounts:
        - name: app
          mountPath: /app
        - name: audit
          mountPath: /var/log/audit
      volumes:
      - name: app
        configMap:
          name: programs
          defaultMode: 0755
      - name: audit
        emptyDir: {}
END

# A Job's template is immutable, so replace the Job.
kubectl replace --force -f /root/payroll.yaml
kubectl -n office wait job/payroll --for=condition=Complete --timeout=120s

# The sidecar's log should have the whole trail, and end with `stopped`.
kubectl -n office logs job/payroll -c $shipper
