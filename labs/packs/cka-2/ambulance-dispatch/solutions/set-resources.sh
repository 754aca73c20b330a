# The LimitRange has the maximum. Its default requests are lower than its default limits.
kubectl -n $ns describe limitrange
memory=$(kubectl -n $ns get limitrange containers -o jsonpath='{.spec.limits[0].max.memory}')
kubectl create priorityclass $class --value=$priority

# A container that states only limits gets equal requests. kubectl edit works too.
kubectl -n $ns patch deploy dispatch -p "
spec:
  template:
    spec:
      priorityClassName: $class
      initContainers:
      - {name: maps, resources: {limits: {cpu: 100m, memory: 64Mi}}}
      containers:
      - {name: router, resources: {limits: {cpu: ${cpu}m, memory: $memory}}}
      - {name: radio, resources: {limits: {cpu: 50m, memory: 64Mi}}}"
kubectl -n $ns rollout status deploy/dispatch --timeout=120s
kubectl -n $ns get pods -o custom-columns=NAME:.metadata.name,QOS:.status.qosClass
