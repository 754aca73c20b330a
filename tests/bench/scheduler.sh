#!/usr/bin/env bash
# Measures the scheduler and the API server on Nodes without kubelets. The Pods of one ReplicaSet
# are created in ten batches, so that the rows show whether the cost of a Pod grows.
#
#   tests/bench/scheduler.sh [PROGRAM [NODES [PODS]]]    defaults: target/release/kubedrill 500 5000
set -eu
lab=$(mktemp -d)/scheduler
trap 'rm -r "${lab%/*}"' EXIT
mkdir "$lab"
cat >"$lab/lab.toml" <<'END'
lab = { id = "scheduler", title = "Benchmark" }
cluster = { workers = 0, system_addons = false }
task = [{ id = "run", text = "Run.", check = [{ file = "/root/finished" }] }]
END

on_node() {
  set -e
  local nodes=$1 batch=$(($2 / 10))
  now_ms() { echo $((${EPOCHREALTIME/[.,]/} / 1000)); }
  pid() { pgrep -of "^[^ ]*$1 "; }
  cpu_us() { cat /proc/"$(pid "$1")"/task/*/schedstat | awk '{ ns += $1 } END { printf "%.0f", ns / 1000 }'; }

  # The controllers would mark the nodes as unreachable, and delete the Pods.
  kubectl wait --for=create serviceaccount/default --timeout=120s >/dev/null
  rm /etc/kubernetes/manifests/kube-controller-manager.yaml
  while pid kube-controller-manager >/dev/null; do sleep 0.1; done
  for ((i = 0; i < nodes; i++)); do
    echo "---
{apiVersion: v1, kind: Node, status: {allocatable: {cpu: 64, memory: 256Gi, pods: 110}},
  metadata: {name: n$i, labels: {kubernetes.io/hostname: n$i, topology.kubernetes.io/zone: z$((i % 3))}}}"
  done | kubectl create -f - >/dev/null
  spec='spec: {tolerations: [{key: node.kubernetes.io/not-ready, operator: Exists}],
    containers: [{name: c, image: nginx, resources: {requests: {cpu: 100m, memory: 128Mi}}}]}'
  uid=$(kubectl create -o 'jsonpath={.metadata.uid}' -f - <<<"{apiVersion: apps/v1, kind: ReplicaSet,
    metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
    template: {metadata: {labels: {app: web}}, $spec}}}")
  for ((i = 0; i < batch; i++)); do
    echo "---
{apiVersion: v1, kind: Pod, $spec, metadata: {generateName: web-, labels: {app: web},
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: $uid, controller: true}]}}"
  done >batch.yaml

  echo " PODS  PODS/S  SCHEDULER µs/POD  API SERVER µs/POD  LIST ms"
  for round in {1..10}; do
    start_ms=$(now_ms) scheduler_us=$(cpu_us kube-scheduler) server_us=$(cpu_us kube-apiserver)
    kubectl create -f batch.yaml >/dev/null
    while [ -n "$(kubectl get pods --field-selector spec.nodeName= -o name)" ]; do sleep 0.05; done
    end_ms=$(now_ms)
    scheduler_us=$(($(cpu_us kube-scheduler) - scheduler_us)) server_us=$(($(cpu_us kube-apiserver) - server_us))
    list_ms=$(now_ms)
    kubectl get --raw /api/v1/pods >/dev/null
    printf '%5d  %6d  %16d  %17d  %7d\n' $((round * batch)) $((batch * 1000 / (end_ms - start_ms))) \
      $((scheduler_us / batch)) $((server_us / batch)) $(($(now_ms) - list_ms))
  done
  for name in kube-scheduler kube-apiserver etcd; do
    awk -v name=$name '$1 == "VmHWM:" { printf "%s: %d MiB at most\n", name, $2 / 1024 }' "/proc/$(pid $name)/status"
  done
  touch /root/finished
}

{ declare -f on_node; echo "(on_node ${2:-500} ${3:-5000})"; } | "${1:-target/release/kubedrill}" start --discard "$lab"
