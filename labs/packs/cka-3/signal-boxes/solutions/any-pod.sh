# The namespace has no other Pods, so the rule may apply to all.
kubectl -n $ns patch deploy signals -p "
spec:
  strategy: {rollingUpdate: {maxUnavailable: 1}}
  template:
    spec:
      containers: [{name: signals, image: 'nginx:$tag'}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {}
      tolerations:
      - {key: node-role.kubernetes.io/control-plane, effect: NoSchedule}
      - {key: node.kubernetes.io/unreachable, effect: NoExecute, tolerationSeconds: $wait}
      - {key: node.kubernetes.io/not-ready, effect: NoExecute, tolerationSeconds: $wait}"
kubectl -n $ns rollout status deploy/signals --timeout=180s
