# The indexer takes 100m and 200Mi of the quota. A replica's two containers take 50m and 100Mi.
kubectl -n $ns describe quota budget
hard_cpu=$(kubectl -n $ns get quota budget -o jsonpath='{.spec.hard.requests\.cpu}')
hard_memory=$(kubectl -n $ns get quota budget -o jsonpath='{.spec.hard.requests\.memory}')
by_cpu=$(((${hard_cpu%m} - 100) / 50))
by_memory=$(((${hard_memory%Mi} - 200) / 100))
fit=$((by_cpu < by_memory ? by_cpu : by_memory))

# The Deployment already has an autoscaler, under another name.
kubectl -n $ns get hpa
kubectl -n $ns delete hpa --all

# One of the Pods that fit is the extra one of an update.
kubectl -n $ns apply -f - <<END
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: search}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: search}
  minReplicas: 2
  maxReplicas: $((fit - 1))
  metrics:
  - type: ContainerResource
    containerResource: {name: cpu, container: engine, target: {type: Utilization, averageUtilization: $cpu}}
END

# Without this line, the manifest leaves the number to the autoscaler.
sed -i '/replicas:/d' /opt/search/search.yaml
