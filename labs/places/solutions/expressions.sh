# task: dedicate
# NoExecute also evicts the Pods that are already there.
kubectl taint node node02 "team=$team:NoExecute"
kubectl -n sky patch deploy stacker -p '
spec:
  template:
    spec:
      tolerations: [{key: team, operator: Exists}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions: [{key: accelerator, operator: In, values: [gpu]}]'
kubectl -n sky rollout status deploy/stacker --timeout=120s

# task: follow
# Each node has its own value of this topology key.
kubectl -n sky patch deploy cache -p '
spec:
  template:
    spec:
      nodeSelector: {kubernetes.io/os: linux}
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchExpressions: [{key: app, operator: In, values: [catalog]}]}'
kubectl -n sky rollout status deploy/cache --timeout=120s

# task: spread
# Remove the old Pods first, so that they aren't counted.
kubectl -n sky scale deploy/gallery --replicas=0
kubectl -n sky wait pods -l app=gallery --for=delete --timeout=120s
kubectl -n sky patch deploy gallery -p '
spec:
  template:
    spec:
      topologySpreadConstraints:
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: DoNotSchedule
        labelSelector: {matchExpressions: [{key: app, operator: In, values: [gallery]}]}'
kubectl -n sky rollout status deploy/gallery --timeout=120s
kubectl -n sky scale deploy/gallery --replicas=4
kubectl -n sky rollout status deploy/gallery --timeout=120s
