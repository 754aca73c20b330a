apiVersion: v1
kind: ConfigMap
metadata: {name: programs}
data:
  run: |
    case $1 in
    # Works for 50 ms at a time, and so leaves most of a core to others.
    {{ busy }}/worker)
      while :; do timeout 0.05 sh -c 'while :; do :; done'; sleep 0.25; done ;;
    {{ large }}/{{ part }}) size=48M ;;
    */index) size=12M ;;
    *) size=4M ;;
    esac
    exec stress --vm 1 --vm-bytes $size --vm-hang 0
{%- for name in ['align', 'calibrate', 'stack'] %}
---
apiVersion: v1
kind: Pod
metadata: {name: {{ name }}, labels: {tier: batch}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: worker
    image: polinux/stress
    command: [sh, /app/run, {{ name }}/worker]
    resources: {requests: {cpu: {{ '10m' if name == busy else '40m' }}}}
    volumeMounts: [{name: app, mountPath: /app}]
  volumes: [{name: app, configMap: {name: programs}}]
{%- endfor %}
{%- for name in ['catalog', 'preview', 'search'] %}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ name }}}
spec:
  selector: {matchLabels: {app: {{ name }}}}
  template:
    metadata: {labels: {app: {{ name }}, tier: service}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      {%- for container in ['cache', 'index'] %}
      - name: {{ container }}
        image: polinux/stress
        command: [sh, /app/run, {{ name }}/{{ container }}]
        resources: {requests: {memory: {{ '16Mi' if name == large else '32Mi' }}}}
        volumeMounts: [{name: app, mountPath: /app}]
      {%- endfor %}
      volumes: [{name: app, configMap: {name: programs}}]
{%- endfor %}
