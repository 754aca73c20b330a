apiVersion: v1
kind: LimitRange
metadata: {name: defaults}
spec:
  limits: [{type: Container, default: {memory: 16Mi}, defaultRequest: {memory: 8Mi}}]
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: budget}
spec: {hard: {limits.memory: 152Mi}}
---
apiVersion: v1
kind: Secret
metadata: {name: program}
immutable: true
stringData:
  run: |
    case $1 in
    search) size={{ size }} ;;
    {{ idle }}) size=4 ;;
    *) size=50 ;;
    esac
    [ $1 != search ] || echo "loading an index of $size MiB"
    exec stress --quiet --vm 1 --vm-bytes ${size}M --vm-hang 0
{%- for name in ['tiles', 'routes', 'search'] %}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ name }}}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: {{ name }}}}
  template:
    metadata: {labels: {app: {{ name }}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: polinux/stress
        command: [sh, /app/run, {{ name }}]
        {%- if name != 'search' %}
        resources: {requests: {memory: 8Mi}, limits: {memory: 64Mi}}
        {%- endif %}
        volumeMounts: [{name: app, mountPath: /app}]
      volumes: [{name: app, secret: {secretName: program}}]
{%- endfor %}
