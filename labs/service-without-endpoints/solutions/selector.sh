# The Service selects a label that no Pod has.
kubectl -n harbour get service timetable -o wide
kubectl -n harbour get pods --show-labels
kubectl -n harbour patch service timetable -p 'spec: {selector: {track: live}}'
kubectl -n harbour rollout status deploy/timetable --timeout=120s

# optional: this only waits until it works
for attempt in $(seq 100); do
  kubectl -n pier exec deploy/kiosk -- curl -sS -m 2 timetable.harbour && break
  sleep 0.3
done
