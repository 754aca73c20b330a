# task: shares
# The scheduler hands out the node's Allocatable, and subtracts what the Pods request.
kubectl describe node node01
kubectl -n studio describe pod preview

# Take the node's numbers and the archive's from that output, in millicores and MiB.
cores=$(kubectl get node node01 -o jsonpath='{.status.allocatable.cpu}')
node_mib=$(kubectl get node node01 -o jsonpath='{.status.allocatable.memory}' |
  numfmt --from=auto --to-unit=Mi --round=down)
archive_cpu=$(kubectl -n studio get pod archive -o jsonpath='{.spec..requests.cpu}' | tr -d m)
archive_mib=$(kubectl -n studio get pod archive -o jsonpath='{.spec..requests.memory}' |
  numfmt --from=auto --to-unit=Mi)

# preview needs 100m and 100Mi. A share is a third of the rest.
cpu_share=$(((cores * 1000 - archive_cpu - 100) / 3))
mib_share=$(((node_mib - archive_mib - 100) / 3))

# task: shares, run
# Request a little less than that; a limit of the whole node does no harm. Recreate removes the old
# Pods first, which makes room. A missing request equals its limit.
kubectl -n studio patch deploy render -p "
spec:
  strategy: {type: Recreate, rollingUpdate: null}
  template:
    spec:
      initContainers: [{name: fetch, resources: {requests: {cpu: 10m, memory: 16Mi}}}]
      containers:
      - name: render
        resources:
          requests: {cpu: $((cpu_share - 20))m}
          limits: {cpu: $cores, memory: ${mib_share}M}"
kubectl -n studio rollout status deploy/render --timeout=120s
kubectl -n studio wait pod/preview --for=condition=Ready --timeout=120s
