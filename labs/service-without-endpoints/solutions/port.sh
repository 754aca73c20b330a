# No container has a port with the name that the Service asks for. A number always works.
kubectl -n harbour describe service timetable
port=$(kubectl -n harbour get deploy timetable -o jsonpath='{..ports[0].containerPort}')
kubectl -n harbour patch service timetable -p "spec: {ports: [{port: 80, targetPort: $port}]}"
kubectl -n harbour rollout status deploy/timetable --timeout=120s

# optional: this only waits until it works
for attempt in $(seq 100); do
  kubectl -n pier exec deploy/kiosk -- curl -sS -m 2 timetable.harbour && break
  sleep 0.3
done
