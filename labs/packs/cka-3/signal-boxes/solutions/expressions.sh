# The Pods have one label.
value=$(kubectl -n $ns get deploy signals -o jsonpath='{.spec.selector.matchLabels.line}')

# The extra Pod waits until an old one has gone.
kubectl -n $ns patch deploy signals -p "
spec:
  strategy: {rollingUpdate: {maxUnavailable: 50%}}
  template:
    spec:
      containers: [{name: signals, image: 'nginx:$tag'}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchExpressions: [{key: line, operator: In, values: [$value]}]}
      tolerations:
      - {key: node-role.kubernetes.io/control-plane, effect: NoSchedule}
      - {key: node.kubernetes.io/unreachable, effect: NoExecute, tolerationSeconds: $wait}
      - {key: node.kubernetes.io/not-ready, effect: NoExecute, tolerationSeconds: $wait}"
kubectl -n $ns rollout status deploy/signals --timeout=180s
