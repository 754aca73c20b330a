# Each of the three nodes has a taint.
kubectl get nodes -o custom-columns='NAME:.metadata.name,TAINTS:.spec.taints[*].key'

# Tolerate two of them by their keys.
kubectl -n $ns apply -f - <<END
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: $agent}
spec:
  selector: {matchLabels: {app: $agent}}
  template:
    metadata: {labels: {app: $agent}}
    spec:
      priorityClassName: system-node-critical
      tolerations:
      - {key: node-role.kubernetes.io/control-plane, operator: Exists}
      - {key: team, operator: Exists}
      containers:
      - name: agent
        image: busybox:1.37
        command: [sleep, infinity]
        resources: {requests: {memory: ${memory}Mi}, limits: {memory: ${memory}Mi}}
END
kubectl -n $ns rollout status daemonset/$agent --timeout=120s
