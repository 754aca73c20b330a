# Mount a shared volume in the payroll's container.
sed -i '/volumeMounts:/a\        - name: audit\n          mountPath: /var/log/audit' /root/payroll.yaml

# Add the volume and the sidecar. The payroll starts once the startup probe has succeeded.
cat >> /root/payroll.yaml <<END
      - name: audit
        emptyDir: {}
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
END

# A Job's template is immutable, so replace the Job.
kubectl replace --force -f /root/payroll.yaml
kubectl -n office wait job/payroll --for=condition=Complete --timeout=120s
kubectl -n office logs job/payroll --all-containers --prefix
