apiVersion: v1
kind: ConfigMap
metadata: {name: timetable}
data:
  default.conf: |
    server {
      listen {{ port }};
      location = / { return 200 "next ferry at 9:{{ minute }}\n"; }
      location = /healthz { return 200; }
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: timetable}
spec:
  replicas: 2
  selector: {matchLabels: {app: timetable, track: live}}
  template:
    metadata: {labels: {app: timetable, track: live}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: config, configMap: {name: timetable}}]
      containers:
      - name: timetable
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
        ports: [{name: web, containerPort: {{ port }}}]
        readinessProbe:
          httpGet: {port: web, path: /{{ 'status' if fault == 'readiness' else 'healthz' }}}
          periodSeconds: 1
          timeoutSeconds: 10
---
apiVersion: v1
kind: ConfigMap
metadata: {name: preview}
data:
  default.conf: |
    server { listen 80; return 200 "draft for next season\n"; }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: preview}
spec:
  selector: {matchLabels: {app: timetable, track: preview}}
  template:
    metadata: {labels: {app: timetable, track: preview}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: config, configMap: {name: preview}}]
      containers:
      - name: preview
        image: nginx:1.28
        volumeMounts: [{name: config, mountPath: /etc/nginx/conf.d}]
        ports: [{name: web, containerPort: 80}]
---
apiVersion: v1
kind: Service
metadata: {name: timetable}
spec:
  selector: {app: timetable, track: {{ 'stable' if fault == 'selector' else 'live' }}}
  ports: [{port: 80, targetPort: {{ 'http' if fault == 'port-name' else 'web' }}}]
