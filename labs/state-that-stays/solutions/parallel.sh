# The claim template gives each Pod its own volume. Redis saves after every write.
kubectl -n chess apply -f - <<END
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: league
spec:
  serviceName: league
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: league}
  template:
    metadata:
      labels: {app: league}
    spec:
      containers:
      - name: redis
        image: redis:7.4
        args: [--appendonly, "yes"]
        readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 1, timeoutSeconds: 10}
        volumeMounts:
        - name: data
          mountPath: /data
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      storageClassName: $class
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 1Gi}
END
kubectl -n chess rollout status statefulset/league --timeout=120s

# The replacement has the same name, and so the same claim.
kubectl -n chess exec league-0 -- redis-cli set champion "$first"
kubectl -n chess delete pod league-0
kubectl -n chess wait pod/league-0 --for=create --timeout=120s
kubectl -n chess wait pod/league-0 --for=condition=Ready --timeout=120s

# Scaling down removes the Pods, but keeps their claims.
kubectl -n chess exec league-1 -- redis-cli set champion "$second"
kubectl -n chess exec league-2 -- redis-cli set champion "$third"
kubectl -n chess scale statefulset/league --replicas=1
kubectl -n chess wait statefulset/league --for=jsonpath='{.status.replicas}'=1 --timeout=120s
kubectl -n chess get pods,pvc
kubectl -n chess scale statefulset/league --replicas=3
kubectl -n chess rollout status statefulset/league --timeout=120s
