# task: repair
# The Pods are ready and match the selector, but the Service's target port is called http.
kubectl -n harbour get pods --show-labels
kubectl -n harbour describe service timetable

# The container calls its port web. Use that name, or the port's number.
kubectl -n harbour get deploy timetable -o yaml | grep -A 3 ports:
kubectl -n harbour patch service timetable -p 'spec: {ports: [{port: 80, targetPort: web}]}'

# The Service works as soon as kube-proxy has seen the endpoints.
kubectl -n harbour rollout status deploy/timetable --timeout=120s
eventually 'kubectl -n pier exec deploy/kiosk -- curl -sS -m 2 timetable.harbour'
