# Adds the shipper as a main container. The hook gets the start right, but nothing stops it.
cat > /root/shipper.yaml <<END
      - name: $shipper
        image: busybox:1.37
        command: [/app/ship]
        lifecycle: {postStart: {exec: {command: [sh, -c, 'until [ -e /tmp/ready ]; do sleep 0.2; done']}}}
        volumeMounts: [{name: app, mountPath: /app}, {name: audit, mountPath: /var/log/audit}]
END
sed -i -e '/containers:/r /root/shipper.yaml' \
  -e '/volumeMounts:/a\        - {name: audit, mountPath: /var/log/audit}' \
  -e '/volumes:/a\      - {name: audit, emptyDir: {}}' /root/payroll.yaml
kubectl replace --force -f /root/payroll.yaml
eventually '[ "$(kubectl -n office logs job/payroll --all-containers | grep -c -e closed -e paid)" = 2 ]'
