# task: hang
# When a liveness probe fails, the kubelet restarts the container.
# `kubectl edit` would do as well as a patch.
kubectl -n weather patch deploy collector -p "spec: {template: {spec: {containers: [{name: app,
  livenessProbe: {httpGet: {path: /$health, port: http}, periodSeconds: 1, timeoutSeconds: 10}}]}}}"

# task: slow
# The liveness probe doesn't run until a startup probe has succeeded. Allow plenty of attempts.
kubectl -n weather patch deploy forecast -p "spec: {template: {spec: {containers: [{name: app,
  startupProbe: {httpGet: {path: /$health, port: http}, periodSeconds: 1, failureThreshold: 120}}]}}}"

# task: standby
# When a readiness probe fails, Services skip the Pod, and nothing is restarted.
kubectl -n weather patch deploy alerts -p "spec: {template: {spec: {containers: [{name: app,
  readinessProbe: {httpGet: {path: /active, port: http}, periodSeconds: 1, timeoutSeconds: 10}}]}}}"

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
