apiVersion: v1
kind: ConfigMap
metadata: {name: programs}
immutable: true
data:
  nginx.conf: |
    daemon off;
    events {}
    http {
      access_log /dev/stdout;
      server {
        listen {{ port }};
        root /tmp;
        location = / { return 200 "weather\n"; }
        location / { try_files $uri =503; }
      }
    }
  run: |
    echo ok > /tmp/{{ health }}
    case $1 in
    collector)
      if mkdir /state/hung 2>/dev/null; then
        (sleep 1; echo 'the worker is stuck'; rm /tmp/{{ health }}) &
      fi ;;
    forecast) echo 'loading the model'; sleep 6 ;;
    alerts) flock /state/lock sh -c 'echo active | tee /tmp/active; exec sleep infinity' & ;;
    esac
    exec nginx -c /app/nginx.conf
{%- for name in ['collector', 'forecast', 'alerts'] %}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ name }} }
spec:
  replicas: {{ 2 if name == 'alerts' else 1 }}
  selector: {matchLabels: {app: {{ name }} }}
  strategy: {type: Recreate}
  template:
    metadata: {labels: {app: {{ name }} }}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: nginx:1.27
        command: [sh, /app/run, {{ name }}]
        ports: [{name: http, containerPort: {{ port }} }]
        volumeMounts: [{name: app, mountPath: /app}, {name: state, mountPath: /state}]
        {%- if name == 'forecast' %}
        livenessProbe:
          httpGet: {path: /{{ health }}, port: http}
          periodSeconds: 1
          timeoutSeconds: 10
          failureThreshold: 2
        {%- endif %}
      volumes:
      - {name: app, configMap: {name: programs}}
      - name: state
        {{ 'hostPath: {path: /run/alerts, type: DirectoryOrCreate}' if name == 'alerts' else 'emptyDir: {}' }}
{%- endfor %}
