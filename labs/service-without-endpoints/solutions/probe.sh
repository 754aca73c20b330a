# The Pods aren't ready, because the probe requests a path that nginx doesn't serve.
kubectl -n harbour get events --field-selector reason=Unhealthy
kubectl -n harbour describe configmap timetable
kubectl -n harbour patch deploy timetable --type=json -p '[{"op": "replace",
  "path": "/spec/template/spec/containers/0/readinessProbe/httpGet/path", "value": "/healthz"}]'
kubectl -n harbour rollout status deploy/timetable --timeout=120s

# optional: this only waits until it works
for attempt in $(seq 100); do
  kubectl -n pier exec deploy/kiosk -- curl -sS -m 2 timetable.harbour && break
  sleep 0.3
done
