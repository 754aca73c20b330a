# Sends the cases that panics.rs has written to files, then uses each controller.

on_nodes() { bash -c "$1" </dev/null; ssh -n node01 "$1"; }
daemons() { on_nodes "pgrep -l '^(containerd|etcd|kubelet|kube-.*)$'"; }
panics() { on_nodes '{ journalctl; find /var/log/pods -type f -exec cat {} +; } | grep -a -A1 panicked'; }
# Like until_ok, but it leaves the CPU to the cluster, and ends the script if it fails.
await() {
  local deadline=$((SECONDS + 600))
  until eval "$1" >/dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] && [ -z "$(panics)" ] || { echo "NEVER: $1"; panics; exit; }
    sleep 1
  done
}
is() { [ "$(kubectl get $1 -o jsonpath="{$2}")" = "$3" ]; }
none() { local found; found=$(kubectl get "$@" -o name) && [ -z "$found" ]; }
# Errors are expected, but not from kubectl's own code.
try() { kubectl "$@" 2>&1 </dev/null | grep -A1 panicked; }

echo "== daemons before"; daemons
echo "== cases"
# Only a quota stops a controller that was asked for two billion Pods.
kubectl create namespace unlimited
kubectl create namespace limited
kubectl -n unlimited create quota pods --hard=count/pods=5
await 'is "-n unlimited quota pods" .status.used.count/pods 0'
await 'kubectl -n unlimited get sa default && kubectl -n limited get sa default'
try -n limited create --dry-run=server --validate=false -f dry-run
for namespace in limited unlimited; do try -n $namespace create --validate=false -f $namespace; done
kinds=$(cut -d/ -f1 status | sort -u | paste -sd,)
echo "== accepted"
kubectl get $kinds -A -o jsonpath='{range .items[*]}{.metadata.annotations.case}{"\n"}{end}'
echo "== status"
await '! kubectl -n limited get pods | grep ContainerCreating'
while read -r name patch; do
  try -n limited patch $name --subresource=status --type=merge -p "$patch"
done <status

# A revision is a number in an annotation.
kubectl -n limited annotate rs -l app=app-LABEL --overwrite deployment.kubernetes.io/revision=9223372036854775807
kubectl -n limited rollout restart deployment base
# YAML's order of keys has cycles, which these keys run into.
kubectl create configmap keys $(for n in $(seq 300); do printf -- '--from-literal=a%x=1 ' $((n * n)); done)
try get configmap keys -o yaml
try get configmaps -o jsonpath='{.items[9223372036854775807]}'
printf '[Service]\nType=oneshot\nExecStart=/bin/true\nTimeoutStartSec=10000000000000000000\n' >/etc/systemd/system/slow.service
systemctl daemon-reload
systemctl start slow
# Objects can also be written straight into etcd, without validation.
store() {
  local pki=/etc/kubernetes/pki/etcd
  sed "$2" | etcdctl --cacert=$pki/ca.crt --cert=$pki/server.crt --key=$pki/server.key put /registry/$1/limited/raw
}
raw=(raw -n limited --image=busybox --dry-run=server -o json)
kubectl create deployment "${raw[@]}" </dev/null | store deployments 's/"replicas": 1/"replicas": 9223372036854775807/'
kubectl create cronjob "${raw[@]}" --schedule='* * * * *' </dev/null |
  store cronjobs 's/"schedule"/"startingDeadlineSeconds": -9223372036854775808, &/'
kubectl -n limited get deployment raw 2>&1 | grep -q 'out of range' || echo "NEVER: the stored Deployment is refused"
for namespace in limited unlimited; do
  try -n $namespace get $kinds -o wide
  try -n $namespace describe $kinds --show-events=false
done
kubectl taint node node01 x=y:NoExecute
await '! kubectl -n limited get pods -o jsonpath={..tolerationSeconds} | grep -e -9223372036854775808'
kubectl taint node node01 x-
kubectl delete namespace limited unlimited --wait=false
await 'none namespace limited unlimited --ignore-not-found'

pause='{name: c, image: "registry.k8s.io/pause:3.10"}'
template() { echo "selector: {matchLabels: {app: $1}}, template: {metadata: {labels: {app: $1}}, spec: {containers: [$pause]}}"; }
kubectl create -f - <<END
{apiVersion: v1, kind: List, items: [
  {apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {$(template a)}},
  {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: b}, spec: {$(template b)}},
  {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: c}, spec: {$(template c)}},
  {apiVersion: v1, kind: Pod, metadata: {name: patient}, spec: {nodeName: node01, containers: [$pause],
    tolerations: [{key: x, operator: Exists, effect: NoExecute, tolerationSeconds: 1}]}}]}
END
kubectl expose deployment a --port=80
kubectl create poddisruptionbudget a --selector=app=a --min-available=1
kubectl create cronjob d --image=busybox --schedule='@every 1s' -- true
await 'is deployment/a .status.availableReplicas 1'
await 'is statefulset/b .status.availableReplicas 1'
await 'is daemonset/c .status.numberAvailable 1'
await 'is pdb/a .status.currentHealthy 1'
await 'kubectl get endpoints a | grep :80'
await 'is "endpointslices -l kubernetes.io/service-name=a" ..conditions.ready true'
await 'kubectl get jobs | grep Complete'
kubectl delete cronjob d
await 'none jobs'
kubectl taint node node01 x=y:NoExecute
await 'none pods --field-selector=spec.nodeName=node01'
echo "== controllers"; echo work
echo "== daemons after"; daemons
echo "== panics"; panics
