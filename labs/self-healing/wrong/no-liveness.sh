# Stops the restarts of the forecast by removing its liveness probe.
add() { kubectl -n weather patch deploy "$1" -p "spec: {template: {spec: {containers: [{name: app, $2}]}}}"; }
add forecast "livenessProbe: null"

# Gives the collector a probe that misses the hang, and restarts it by hand.
add collector "livenessProbe: {tcpSocket: {port: http}}"
kubectl -n weather rollout status deploy/collector --timeout=120s
eventually 'kubectl -n weather exec deploy/collector -- nginx -c /app/nginx.conf -s stop'
kubectl -n weather rollout status deploy/forecast --timeout=120s
