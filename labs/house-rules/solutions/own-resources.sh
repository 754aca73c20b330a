# task: board
# Put board in order first, with resources of its own. The quota will have no room for a third Pod
# of this size, so a rollout must remove an old one first.
kubectl -n $space patch deploy board -p '
spec:
  strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
  template:
    spec:
      containers:
      - name: web
        resources: {requests: {cpu: 200m}, limits: {memory: 256Mi}}
        securityContext: {privileged: false}'
kubectl -n $space rollout status deploy/board --timeout=120s

# task: quota
# `cpu` is short for `requests.cpu`. Unlike `pods`, `count/pods` also counts finished ones.
kubectl -n $space create quota budget --hard=count/pods=$pods,cpu=0.5,limits.memory=1024Mi
kubectl -n $space wait quota/budget --for=jsonpath='{.status.used.limits\.memory}'=512Mi --timeout=120s

# task: defaults
# `default` is the limit, and `defaultRequest` the request.
kubectl -n $space apply -f - <<END
apiVersion: v1
kind: LimitRange
metadata:
  name: limits
spec:
  limits:
  - type: Container
    defaultRequest: {cpu: ${cpu}m, memory: 16Mi}
    default: {memory: ${memory}Mi}
    max: {memory: 256Mi}
END

# task: security
# Each mode has a label of its own.
kubectl label namespace $space pod-security.kubernetes.io/enforce=baseline
kubectl label namespace $space pod-security.kubernetes.io/warn=restricted
