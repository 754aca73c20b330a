# task: quota
# Name requests and limits in full: plain `cpu` and `memory` mean requests.
kubectl -n $space create quota budget --hard=pods=$pods,requests.cpu=500m,limits.memory=1Gi

# task: defaults
# Without defaults, the quota would refuse every Pod that doesn't state both.
kubectl -n $space apply -f - <<END
apiVersion: v1
kind: LimitRange
metadata:
  name: containers
spec:
  limits:
  - type: Container
    defaultRequest: {cpu: ${cpu}m}
    default: {memory: ${memory}Mi}
    max: {memory: 256Mi}
END

# task: security
# kubectl warns that board's Pods break the new level. They keep running.
kubectl label namespace $space pod-security.kubernetes.io/enforce=baseline \
  pod-security.kubernetes.io/warn=restricted

# task: board
# Remove the privileges and the high limit. The new Pods get the defaults.
kubectl -n $space patch deploy board \
  -p 'spec: {template: {spec: {containers: [{name: web, resources: null, securityContext: null}]}}}'
kubectl -n $space rollout status deploy/board --timeout=120s
