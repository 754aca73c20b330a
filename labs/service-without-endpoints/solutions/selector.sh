# task: repair
# The Service has no endpoints: it selects track=stable, which no Pod has.
kubectl -n harbour describe service timetable
kubectl -n harbour get pods --show-labels

# Correct that label. Without it, the Service would also select the preview.
kubectl -n harbour patch service timetable -p 'spec: {selector: {track: live}}'

# The Service works as soon as kube-proxy has seen the endpoints.
kubectl -n harbour rollout status deploy/timetable --timeout=120s
eventually 'kubectl -n pier exec deploy/kiosk -- curl -sS -m 2 timetable.harbour'
