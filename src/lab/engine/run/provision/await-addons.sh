# Waits for the nodes, for every rollout, and then for the NUL-terminated conditions on standard input.
mapfile -d '' conditions
give_up() {
  echo "timed out waiting for $1"
  kubectl get pods -A -o wide
  exit 1
}
kubectl wait --for=condition=Ready node --all --timeout=240s >/dev/null || give_up "the nodes"
workloads=$(kubectl get daemonsets,deployments -A \
  -o jsonpath='{range .items[*]}{.metadata.namespace}/{.kind}/{.metadata.name} {end}') || exit
for workload in $workloads; do
  echo "waiting for: $workload"
  kubectl rollout status -n "${workload%%/*}" "${workload#*/}" --timeout=240s >/dev/null || give_up "$workload"
done
holds() { (eval "$1"); }
for condition in "${conditions[@]}"; do
  [ -z "$condition" ] || (retry holds "$condition") || give_up "$condition"
done
