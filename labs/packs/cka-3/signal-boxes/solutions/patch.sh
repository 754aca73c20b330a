# The rule must select the Deployment's own Pods.
labels=$(kubectl -n $ns get deploy signals -o jsonpath='{.spec.selector.matchLabels}')

# There is no node for an extra Pod, so an old one must go first. kubectl edit works too.
kubectl -n $ns patch deploy signals -p "
spec:
  strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
  template:
    spec:
      containers: [{name: signals, image: 'nginx:$tag'}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: $labels}
      tolerations:
      - {key: node-role.kubernetes.io/control-plane, operator: Exists}
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: $wait}
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: $wait}"
kubectl -n $ns rollout status deploy/signals --timeout=180s
