# task: dedicate
# The taint keeps others away, the toleration lets stacker in, and the selector keeps it there.
kubectl taint nodes -l accelerator=gpu "team=$team:NoSchedule"
kubectl -n sky patch deploy stacker -p "
spec:
  template:
    spec:
      nodeSelector: {accelerator: gpu}
      tolerations: [{key: team, value: $team, effect: NoSchedule}]"
kubectl -n sky rollout status deploy/stacker --timeout=120s

# task: follow
# Each node has its own value of this topology key.
kubectl -n sky patch deploy cache -p '
spec:
  template:
    spec:
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {app: catalog}}'
kubectl -n sky rollout status deploy/cache --timeout=120s

# task: spread
# With matchLabelKeys, the Pods that the update replaces aren't counted.
kubectl -n sky patch deploy gallery -p '
spec:
  replicas: 4
  template:
    spec:
      topologySpreadConstraints:
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: DoNotSchedule
        labelSelector: {matchLabels: {app: gallery}}
        matchLabelKeys: [pod-template-hash]'
kubectl -n sky rollout status deploy/gallery --timeout=120s
