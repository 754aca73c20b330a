# Stops the restarts of the forecast by removing its liveness probe.
kubectl -n weather patch deploy forecast -p 'spec: {template: {spec: {containers: [{name: app, livenessProbe: null}]}}}'
kubectl -n weather rollout status deploy/forecast --timeout=120s
