# A share is the node's Allocatable, minus archive and preview, divided by three.
kubectl describe node node01

# Request a little less than that. Recreate removes the old Pods first, which makes room.
kubectl -n studio patch deploy render -p "
spec:
  strategy: {type: Recreate, rollingUpdate: null}
  template:
    spec:
      initContainers: [{name: fetch, resources: {requests: {cpu: 10m, memory: 16Mi}}}]
      containers: [{name: render, resources: {requests: {cpu: $((cpu - 20))m, memory: ${memory}M}}}]"
kubectl -n studio rollout status deploy/render --timeout=120s
kubectl -n studio wait pod/preview --for=condition=Ready --timeout=120s
