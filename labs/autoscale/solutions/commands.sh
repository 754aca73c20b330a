# task: load
# Utilization is a percentage of the request, and the container has none.
kubectl -n tickets set resources deploy/shop --requests=cpu=10m

# task: autoscaler, load
kubectl -n tickets autoscale deploy shop --min=2 --max="$most" --cpu="$percent%"

# task: calm
# A list of policies replaces the default one, which lets all Pods go at once.
kubectl -n tickets patch hpa shop -p "spec: {behavior: {scaleDown: {
  stabilizationWindowSeconds: $window, policies: [{type: Pods, value: 1, periodSeconds: 60}]}}}"

# task: resize
# The kubelet changes the limit of the running container, and then shows it in the status.
kubectl -n tickets patch pod queue --subresource resize \
  -p "spec: {containers: [{name: queue, resources: {limits: {memory: ${memory}Mi}}}]}"
kubectl -n tickets wait pod/queue --timeout=120s \
  --for=jsonpath='{.status.containerStatuses[0].resources.limits.memory}'="${memory}Mi"

# task: load
# The new Pods need to be measured before the autoscaler acts.
kubectl -n tickets wait hpa/shop --for=jsonpath='{.status.desiredReplicas}'="$most" --timeout=240s
kubectl -n tickets rollout status deploy/shop --timeout=120s
