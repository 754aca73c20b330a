# A share is the node's Allocatable, minus archive and preview, divided by three.
kubectl describe node node01
read -r cores kib < <(kubectl get node node01 -o jsonpath='{.status.allocatable.cpu} {.status.allocatable.memory}{"\n"}')
taken() { kubectl -n studio get pod archive preview -o jsonpath="{.items[*].spec.containers[*].resources.requests.$1}" | sed 's/Gi/*1024/g; s/[mMi]//g; s/ /+/g'; }
cpu=$(((cores * 1000 - ($(taken cpu))) / 3))
memory=$(((${kib%Ki} / 1024 - ($(taken memory))) / 3))
kubectl -n studio describe pod preview
share="{cpu: ${cpu}m, memory: ${memory}Mi}"

# The node has no room for a rolling update.
kubectl -n studio scale deploy/render --replicas=0
kubectl -n studio wait pod/preview --for=condition=Ready --timeout=120s

# The init container can request as much as the main one at no extra cost.
kubectl -n studio patch deploy render -p "
spec:
  template:
    spec:
      initContainers: [{name: fetch, resources: {requests: $share}}]
      containers: [{name: render, resources: {requests: $share}}]"
kubectl -n studio scale deploy/render --replicas=3
kubectl -n studio rollout status deploy/render --timeout=120s
