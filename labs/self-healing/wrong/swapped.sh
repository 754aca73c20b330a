# Confuses liveness and readiness: the collector stays hung, and the standby is restarted.
add() { kubectl -n weather patch deploy "$1" -p "spec: {template: {spec: {containers: [{name: app, $2}]}}}"; }
add collector "readinessProbe: {httpGet: {path: /$health, port: http}, periodSeconds: 1}"
add alerts "livenessProbe: {httpGet: {path: /active, port: http}, periodSeconds: 1, failureThreshold: 1}"
eventually "kubectl -n weather get pods | grep 'alerts.* ago)'"
