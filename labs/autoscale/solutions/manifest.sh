# task: load
# Utilization is a percentage of the request, and the container has none.
kubectl -n tickets patch deploy shop \
  -p 'spec: {template: {spec: {containers: [{name: shop, resources: {requests: {cpu: "0.01"}}}]}}}'

# task: autoscaler, load, calm
# With selectPolicy Min, the policy that removes fewer Pods applies.
kubectl -n tickets apply -f - <<END
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: shop
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}
  minReplicas: 2
  maxReplicas: $most
  metrics:
  - type: Resource
    resource:
      name: cpu
      target: {type: Utilization, averageUtilization: $percent}
  behavior:
    scaleDown:
      stabilizationWindowSeconds: $window
      selectPolicy: Min
      policies:
      - {type: Percent, value: 100, periodSeconds: 15}
      - {type: Pods, value: 1, periodSeconds: 60}
END

# task: resize
# Only the subresource resize may change a Pod's resources.
KUBE_EDITOR="sed -i 's/memory: 64Mi/memory: ${memory}Mi/'" \
  kubectl -n tickets edit pod queue --subresource resize

# task: load
# The new Pods need to be measured before the autoscaler acts.
kubectl -n tickets wait hpa/shop --for=jsonpath='{.status.desiredReplicas}'="$most" --timeout=240s
kubectl -n tickets rollout status deploy/shop --timeout=120s
