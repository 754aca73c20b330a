# task: ship, finish
# Mount a shared volume in the payroll's container.
sed -i '/volumeMounts:/a\        - name: audit\n          mountPath: /var/log/audit' /root/payroll.yaml

# Add the volume and the sidecar. The payroll starts once the hook has returned.
cat >> /root/payroll.yaml <<END
      - name: audit
        emptyDir: {}
      initContainers:
      - name: $shipper
        image: busybox:1.37
        command: [sh]
        args: [/app/ship]
        restartPolicy: Always
        lifecycle:
          postStart:
            exec:
              command: [sh, -c, 'until [ -e /tmp/ready ]; do sleep 0.2; done']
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
