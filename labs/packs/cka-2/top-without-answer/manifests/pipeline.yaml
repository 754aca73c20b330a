apiVersion: v1
kind: Secret
metadata: {name: program}
stringData:
  run: |
    [ $1 = {{ busy }} ] || exec sleep infinity
    while :; do timeout 0.03 sh -c 'while :; do :; done'; sleep 0.6; done
---
apiVersion: v1
kind: Pod
metadata: {name: pipeline}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  {%- for name in ['reader', 'filter', 'writer'] %}
  - name: {{ name }}
    image: busybox:1.37
    command: [sh, /app/run, {{ name }}]
    volumeMounts: [{name: app, mountPath: /app}]
  {%- endfor %}
  volumes: [{name: app, secret: {secretName: program}}]
