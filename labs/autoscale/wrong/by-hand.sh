# The Deployment is scaled by hand before it has an autoscaler, the faster of two policies applies,
# and the queue is replaced.
kubectl -n tickets set resources deploy/shop --requests=cpu=10m
kubectl -n tickets scale deploy/shop --replicas="$most"
kubectl -n tickets autoscale deploy shop --min=2 --max="$most" --cpu="$percent%"
kubectl -n tickets patch hpa shop -p "spec: {behavior: {scaleDown: {stabilizationWindowSeconds: $window,
  policies: [{type: Percent, value: 100, periodSeconds: 15}, {type: Pods, value: 1, periodSeconds: 60}]}}}"
kubectl -n tickets get pod queue -o yaml | sed "s/memory: 64Mi/memory: ${memory}Mi/" >/root/queue.yaml
kubectl replace --force -f /root/queue.yaml
kubectl -n tickets wait pod/queue --for=condition=Ready --timeout=120s
kubectl -n tickets wait hpa/shop --for=jsonpath='{.status.desiredReplicas}'="$most" --timeout=240s
kubectl -n tickets rollout status deploy/shop --timeout=120s
