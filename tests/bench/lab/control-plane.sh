# Prepares a control plane for the benchmark. IS_UPSTREAM is `true` if its programs aren't ours.
set -e
cd /etc/kubernetes
is_running() { pgrep -f "^[^ ]*$1" >/dev/null; }

# The controllers would find the simulated nodes unreachable, and delete the Pods.
rm manifests/kube-controller-manager.yaml
while is_running kube-controller-manager; do sleep 0.1; done

# Upstream's scheduler limits itself to 50 requests a second. Ours has no limit.
if $IS_UPSTREAM; then
  sed '/- kube-scheduler$/a\    - --kube-api-qps=100000\n    - --kube-api-burst=100000' \
    manifests/kube-scheduler.yaml >kube-scheduler.yaml
  mv kube-scheduler.yaml manifests/
  until is_running 'kube-scheduler --kube-api-qps'; do sleep 0.1; done
fi
