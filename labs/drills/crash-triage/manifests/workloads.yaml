apiVersion: v1
kind: ConfigMap
metadata: {name: tuning}
data: {WORKERS: "64", BATCH_SIZE: "500", RETRIES: "3"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: program}
immutable: true
data:
  run: |
    echo "INFO reading the settings"
    if ! [ "${{ setting }}" -ge {{ least }} ] || ! [ "${{ setting }}" -le {{ most }} ]; then
      echo "FATAL {{ setting }} is ${{ setting }}, but must be from {{ least }} to {{ most }}" >&2
      exit 1
    fi
    echo "INFO started"
    exec sleep infinity
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ app }}}
spec:
  selector: {matchLabels: {app: {{ app }}}}
  template:
    metadata: {labels: {app: {{ app }}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: busybox:1.37
        command: [sh, /app/run]
        envFrom: [{configMapRef: {name: tuning}}]
        volumeMounts: [{name: program, mountPath: /app}]
      volumes: [{name: program, configMap: {name: program}}]
