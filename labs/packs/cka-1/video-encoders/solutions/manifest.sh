# `kubectl autoscale` can't set the behavior, so write a manifest.
kubectl -n $ns apply -f - <<END
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: encoder}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: encoder}
  minReplicas: 2
  maxReplicas: $most
  metrics:
  - type: Resource
    resource: {name: cpu, target: {type: Utilization, averageUtilization: $cpu}}
  - type: Resource
    resource: {name: memory, target: {type: AverageValue, averageValue: ${memory}Mi}}
  behavior:
    scaleUp: {policies: [{type: Pods, value: 2, periodSeconds: $period}]}
    scaleDown: {selectPolicy: Disabled}
END

# It raises the replicas to its minimum, even without metrics.
kubectl -n $ns wait statefulset/encoder --for=jsonpath='{.status.readyReplicas}'=2 --timeout=120s
