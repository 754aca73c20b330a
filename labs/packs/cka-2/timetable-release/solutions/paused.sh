# These settings are outside the Pod template. kubectl edit works too.
kubectl -n $ns patch deploy timetable -p "spec: {minReadySeconds: 2, revisionHistoryLimit: $keep,
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}}"

# The Deployment is paused, so these changes add up without starting a rollout.
kubectl -n $ns get deploy timetable -o jsonpath='{.spec.paused}'
kubectl -n $ns set image deploy/timetable web=nginx:$tag
kubectl -n $ns set env deploy/timetable SEASON=$season
kubectl -n $ns rollout resume deploy/timetable
kubectl -n $ns rollout status deploy/timetable --timeout=120s

# The newest revision takes its cause from the Deployment.
kubectl -n $ns annotate deploy timetable kubernetes.io/change-cause="ticket $ticket"
eventually "kubectl -n $ns rollout history deploy/timetable | grep $ticket"
