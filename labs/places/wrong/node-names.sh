# Names the nodes, and leaves the spreading to chance.
kubectl taint node node02 "team=$team:NoSchedule"
kubectl -n sky patch deploy stacker -p 'spec: {template: {spec: {nodeName: node02}}}'
# cache asks for catalog, but could never follow it.
kubectl -n sky patch deploy cache -p '
spec:
  template:
    spec:
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: catalog}}}
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node03]}]'
kubectl -n sky scale deploy/gallery --replicas=4
for name in stacker cache gallery; do
  kubectl -n sky rollout status "deploy/$name" --timeout=120s
done
