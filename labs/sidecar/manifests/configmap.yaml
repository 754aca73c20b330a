apiVersion: v1
kind: ConfigMap
metadata: {name: programs}
immutable: true
data:
  payroll: |
    #!/bin/sh
    mkdir -p /var/log/audit
    echo 'batch {{ batch }} opened' >> /var/log/audit/trail
    sleep 1
    echo 'batch {{ batch }} closed' >> /var/log/audit/trail
    echo 'all salaries paid'
  ship: |
    #!/bin/sh
    sleep 1
    mkdir -p /var/log/audit
    touch /var/log/audit/trail
    exec < /var/log/audit/trail
    echo "started; missed $(wc -l) lines"
    trap 'cat; echo stopped; exit' TERM
    touch /tmp/ready
    while sleep 0.5; do cat; done
