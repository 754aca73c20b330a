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

# Set only requests: a CPU limit would throttle the container even on an idle node.
kubectl -n studio set resources deploy/render -c render \
  --requests="cpu=${cpu_share}m,memory=${mib_share}Mi"

# task: run
# The node has no room for a rolling update, so remove the old Pods. That lets preview in.
kubectl -n studio scale deploy/render --replicas=0
kubectl -n studio wait pod/preview --for=condition=Ready --timeout=120s

# A Pod reserves at least what its init container requests, and that is more than a share.
kubectl -n studio patch deploy render -p 'spec: {template: {spec: {initContainers: [
  {name: fetch, resources: {requests: {cpu: 10m, memory: 16Mi}}}]}}}'

# Now three replicas fit.
kubectl -n studio scale deploy/render --replicas=3
kubectl -n studio rollout status deploy/render --timeout=120s
