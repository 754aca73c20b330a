apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {SCHEMA: "7", SHARDS: "7", BATCH: "200"}
---
apiVersion: v1
kind: Secret
metadata: {name: program}
immutable: true
stringData:
  check: |
    wanted=7
    [ $1 != {{ step | upper }} ] || wanted={{ wanted }}
    echo "INFO reading the settings"
    echo "WARN BATCH is $BATCH, which is slow"
    if [ "$(printenv $1)" != $wanted ]; then
      echo "FATAL E{{ code }}: $1 does not match the database, which has $wanted" >&2
      echo "INFO closing the connection"
      exit 1
    fi
    echo "INFO $1 matches the database"
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: importer}
spec:
  selector: {matchLabels: {app: importer}}
  template:
    metadata: {labels: {app: importer}}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
      {%- for name in ['schema', 'shards'] %}
      - name: check-{{ name }}
        image: busybox:1.37
        command: [sh, /app/check, {{ name | upper }}]
        envFrom: [{configMapRef: {name: settings}}]
        volumeMounts: [{name: app, mountPath: /app}]
      {%- endfor %}
      containers: [{name: importer, image: "busybox:1.37", command: [sleep, infinity]}]
      volumes: [{name: app, secret: {secretName: program}}]
