# task: hang
# A command can request the URL too. With -f, curl fails on a 503.
# `kubectl edit` would do as well as a patch.
kubectl -n weather patch deploy collector -p "spec: {template: {spec: {containers: [{name: app,
  livenessProbe: {exec: {command: [curl, -fsS, 'localhost:$port/$health']}, periodSeconds: 1, timeoutSeconds: 10}}]}}}"

# task: slow
# An open port shows that a program has started, though not that it still works.
kubectl -n weather patch deploy forecast -p "spec: {template: {spec: {containers: [{name: app,
  startupProbe: {tcpSocket: {port: $port}, periodSeconds: 1, failureThreshold: 120}}]}}}"

# task: standby
# Only the active replica has this file.
kubectl -n weather patch deploy alerts -p "spec: {template: {spec: {containers: [{name: app,
  readinessProbe: {exec: {command: [test, -e, /tmp/active]}, periodSeconds: 1, timeoutSeconds: 10}}]}}}"

# task: hang
# The new Pod hangs once, and is restarted. After that, the URL answers.
eventually "kubectl -n weather get pods -l app=collector | grep '1/1 .* ago)'"
eventually "kubectl -n weather exec deploy/collector -- curl -fsS localhost:$port/$health"

# task: slow
# The new Pod becomes ready when it has loaded its model.
kubectl -n weather rollout status deploy/forecast --timeout=120s

# task: standby
# The rollout never finishes, because the standby stays unready. Wait for 1/2 instead.
kubectl -n weather wait deploy/alerts --for=jsonpath='{.status.updatedReplicas}'=2 --timeout=120s
kubectl -n weather wait deploy/alerts --for=jsonpath='{.status.readyReplicas}'=1 --timeout=120s
