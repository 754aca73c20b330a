# task: create
# The Service selects app=league, and the claim template gives each Pod its own volume. The probe
# isn't required, but with it, a Pod is ready only once Redis listens.
# Redis saves after every write.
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
          mountPath: /data/
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      storageClassName: $class
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 1024Mi}
END
kubectl -n chess rollout status statefulset/league --timeout=120s

# task: restart
# The replacement has the same name, and so the same claim.
kubectl -n chess exec league-0 -- redis-cli set champion "$first"
kubectl -n chess delete pod league-0
kubectl -n chess wait pod/league-0 --for=create --timeout=120s
kubectl -n chess wait pod/league-0 --for=condition=Ready --timeout=120s

# task: scale
# Each server has its own data, so each needs its own champion.
kubectl -n chess exec league-1 -- redis-cli set champion "$second"
kubectl -n chess exec league-2 -- redis-cli set champion "$third"

# Scaling down removes the Pods, but keeps their claims.
kubectl -n chess scale statefulset/league --replicas=1
kubectl -n chess wait --for=delete pod/league-1 pod/league-2 --timeout=120s
kubectl -n chess get pods,pvc

# The new Pods find those claims by name.
kubectl -n chess scale statefulset/league --replicas=3
kubectl -n chess rollout status statefulset/league --timeout=120s
