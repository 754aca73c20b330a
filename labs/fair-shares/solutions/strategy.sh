# A share is the node's Allocatable, minus archive and preview, divided by three.
kubectl describe node node01
read -r cores kib < <(kubectl get node node01 -o jsonpath='{.status.allocatable.cpu} {.status.allocatable.memory}{"\n"}')
taken() { kubectl -n studio get pod archive preview -o jsonpath="{.items[*].spec.containers[*].resources.requests.$1}" | sed 's/Gi/*1024/g; s/[mMi]//g; s/ /+/g'; }
cpu=$(((cores * 1000 - ($(taken cpu))) / 3))
memory=$(((${kib%Ki} / 1024 - ($(taken memory))) / 3))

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
