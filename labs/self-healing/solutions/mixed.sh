# Adds a field to the container of a Deployment. At a terminal, you would use kubectl edit.
add() { kubectl -n weather patch deploy "$1" -p "spec: {template: {spec: {containers: [{name: app, $2}]}}}"; }

# An open port shows that a program has started, but not that it still works.
add forecast "startupProbe: {tcpSocket: {port: $port}, periodSeconds: 1, failureThreshold: 120}"
add collector "livenessProbe: {httpGet: {path: /$health, port: http}, periodSeconds: 1, timeoutSeconds: 10}"
add alerts "readinessProbe: {exec: {command: [test, -e, /tmp/active]}, periodSeconds: 1, timeoutSeconds: 10}"

# Watch the probes take effect.
kubectl -n weather rollout status deploy/forecast --timeout=120s
for attempt in $(seq 120); do kubectl -n weather get pods | grep 'collector.* 1/1 *Running *[1-9]' && break; sleep 0.5; done
for attempt in $(seq 120); do
  kubectl -n weather exec deploy/collector -- curl -fsS "localhost:$port/$health" && break
  sleep 0.5
done
kubectl -n weather wait deploy/alerts --for=jsonpath='{.status.updatedReplicas}'=2 --timeout=120s
kubectl -n weather wait deploy/alerts --for=jsonpath='{.status.readyReplicas}'=1 --timeout=120s
