#!/usr/bin/env bash
# Measures how soon Pods answer, then kube-proxy with 1,000 Services that each select two of 200
# Pods, and compares connections through a Service with direct ones. Needs python3.
#
#   tests/bench/services.sh [PROGRAM]    PROGRAM defaults to target/release/kubedrill
set -eu
lab=$(mktemp -d)/services
trap 'rm -r "${lab%/*}"' EXIT
mkdir "$lab"
cat >"$lab/lab.toml" <<'END'
lab = { id = "services", title = "Benchmark" }
cluster = { workers = 2, network = "ptp" }
task = [{ id = "run", text = "Run.", check = [{ file = "/root/finished" }] }]
END

on_node() {
  set -e
  await() { timeout 600 bash -c "until $1; do sleep 0.5; done" >/dev/null 2>&1; }
  now_ms() { echo $((${EPOCHREALTIME/[.,]/} / 1000)); }
  ready() { kubectl get pods -l group --no-headers | grep -c ' 1/1 '; }
  export -f ready

  for i in {1..9}; do
    start_ms=$(now_ms)
    kubectl run web --image=nginx >/dev/null
    kubectl wait --for=condition=Ready pod/web >/dev/null
    ip=$(kubectl get pod web -o 'jsonpath={.status.podIP}')
    until curl -sf "$ip" >/dev/null; do :; done
    echo $(($(now_ms) - start_ms))
    kubectl delete pod web >/dev/null
  done | sort -n | sed -n '5s/.*/median from `kubectl run` to a response: & ms/p'

  for count in 100 200; do
    start_ms=$(now_ms)
    for ((i = count - 100; i < count; i++)); do
      echo "---
{apiVersion: v1, kind: Pod, metadata: {name: p$i, labels: {group: g$((i / 2))}},
  spec: {containers: [{name: web, image: nginx}]}}"
    done | kubectl create -f - >/dev/null
    await "[ \$(ready) = $count ]"
    echo "100 new Pods are ready after $(($(now_ms) - start_ms)) ms, $count in all"
  done

  for pod in client server; do
    kubectl run $pod --image=nicolaka/netshoot --overrides='{"spec":{"nodeName":"controlplane"}}' -- python3 -c '
import socket
server = socket.create_server(("", 80), backlog=4096)
while True: server.accept()[0].close()'
  done >/dev/null
  kubectl expose pod server --port=80 --cluster-ip=10.96.0.80 >/dev/null
  kubectl wait --for=condition=Ready pod --all --timeout=120s >/dev/null

  start_ms=$(now_ms)
  for i in {0..999}; do
    echo "---
{apiVersion: v1, kind: Service, metadata: {name: s$i},
  spec: {selector: {group: g$((i % 100))}, ports: [{port: 80}]}}"
  done | kubectl create -f - >/dev/null
  await 'kubectl exec client -- wget -qO- -T 1 s999'
  echo "the last of 1,000 new Services answers after $(($(now_ms) - start_ms)) ms"
  await '[ "$(nft list ruleset | grep -c "numgen random mod 2")" -ge 1000 ]'
  kubectl -n kube-system delete daemonset kube-proxy --cascade=foreground >/dev/null

  # The first sync of each process replaces the whole table; the second finds no differences.
  for _ in {0..5}; do
    : >log
    kubedrill kube-proxy --kubeconfig=/etc/kubernetes/admin.conf --cluster-cidr=10.244.0.0/16 -v=2 2>log &
    await '[ "$(grep -c elapsed log)" -ge 2 ]'
    kill $! && wait
    printf 'replacing the rules: %s, comparing them: %s\n' $(sed -n 's/.*elapsed="\(.*\)"/\1/p' log | head -n 2)
  done
  echo "$(nft list ruleset | grep -c 'chain service-.*/s[0-9]') Services in the kernel"

  kubectl exec client -- python3 -c '
import socket, statistics, sys, time
def connect(address):
    start = time.perf_counter()
    with socket.socket() as client:
        client.connect((address, 80))
        client.recv(1)
    return (time.perf_counter() - start) * 1e6
samples = [[connect(address) for address in sys.argv[1:]] for _ in range(3000)]
direct, service = map(statistics.median, zip(*samples))
print(f"median connection: {direct:.0f} us directly, {service:.0f} us via the Service ({service / direct:.2f})")
' "$(kubectl get pod server -o 'jsonpath={.status.podIP}')" 10.96.0.80
  touch /root/finished
}
"${1:-target/release/kubedrill}" start --discard "$lab" <<<"$(declare -f on_node); on_node </dev/null"
