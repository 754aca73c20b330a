# task: repair
# The Pods run but aren't ready, so they get no traffic. The events say that their probe gets a 404.
kubectl -n harbour get pods
kubectl -n harbour get events --field-selector reason=Unhealthy

# The probe requests /status, but nginx serves /healthz.
kubectl -n harbour describe deploy timetable | grep Readiness
kubectl -n harbour describe configmap timetable

# Correct the path in the Deployment, so that future Pods have it too. kubectl edit also works.
kubectl -n harbour patch deploy timetable -p 'spec: {template: {spec: {containers: [
  {name: timetable, readinessProbe: {httpGet: {path: /healthz}}}]}}}'

# The Service works as soon as kube-proxy has seen the endpoints.
kubectl -n harbour rollout status deploy/timetable --timeout=120s
eventually 'kubectl -n pier exec deploy/kiosk -- curl -sS -m 2 timetable.harbour'
