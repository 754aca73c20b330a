//! What a node and the control plane show and log while they are broken in the usual ways.

use regex_lite::Regex;

use super::on_control_plane;
use crate::support::lab::section;

const SCRIPT: &str = r#"
    worker() { ssh node01 "$@" </dev/null; }
    logged() { until_ok "worker journalctl -u kubelet -o cat | grep -F '$1'"; }
    node_shows() { until_ok "kubectl describe node node01 | grep -E '$1'"; }
    before=$(newest kube-scheduler)
    sed -i 's/^    - kube-scheduler$/&\n    - --v=2/' kube-scheduler.yaml
    until_ok '[ "$(newest kube-scheduler)" != "$before" ]'
    until_ok 'kubectl run web --image=nginx'
    kubectl run nowhere --image=nginx --overrides='{"spec": {"nodeSelector": {"a": "b"}}}'
    until_ok 'kubectl get pod web | grep Running'

    worker 'echo 256 >/var/lib/kubedrill/disk-mib
      printf "maxPods: 9\nmaxPod: 1\nreadOnlyPort: 10255\n" >>/var/lib/kubelet/config.yaml
      fallocate -l $(( $(df -m --output=avail / | tail -1) - 10 ))M /var/log/debug.log
      systemctl restart kubelet'
    node_shows 'node.kubernetes.io/disk-pressure:NoSchedule'
    until_ok 'kubectl get pod web -o jsonpath={.status.reason} | grep Evicted'
    logged 'pod is evicted successfully'
    echo "== full"; worker df -h /var/log
    kubectl get node node01 -o jsonpath='{.status.capacity.ephemeral-storage} {.status.allocatable.pods}{"\n"}'
    kubectl get --raw /api/v1/nodes/node01/proxy/configz | grep -o '"maxPods":[0-9]*'
    curl -s node01:10255/healthz; echo
    worker 'rm /var/log/debug.log; systemctl restart kubelet'
    node_shows 'Taints: +<none>'

    worker systemctl stop containerd
    node_shows 'container runtime is down'
    logged 'Skipping pod synchronization'
    worker systemctl restart kubelet
    logged 'validate service connection'
    worker 'systemctl start containerd; sed -i s/:6443/:6444/ /etc/kubernetes/kubelet.conf; systemctl restart kubelet'
    logged 'Unable to register node'
    worker 'mv /var/lib/kubelet/config.yaml /root; systemctl restart kubelet'
    logged 'failed to load kubelet config file'
    echo "== files"; worker ls /var/lib/kubelet
    echo "== kubelet"; worker journalctl -u kubelet -o cat
    for name in kube-apiserver kube-controller-manager kube-scheduler; do
      echo "== $name"; crictl logs "$(newest $name)" 2>&1
    done
    echo "== end"
"#;

/// A section of the script's output, and a pattern for one of its lines.
const EXPECTED: &str = r#"full ^\S+ +256M +24\dM +\S+ +9\d% /$
full ^256Mi 9$
full ^"maxPods":9$
full ^ok$
files ^cpu_manager_state$
files ^plugins_registry$
kubelet server.go:\d+\] "Kubelet version" kubeletVersion="v1
kubelet codec.go:\d+\] "Using lenient decoding as strict decoding failed" err=".*unknown field \\"maxPod\\"
kubelet kubelet_node_status.go:\d+\] "Successfully registered node" node="node01"
kubelet "Starting to listen" address="0.0.0.0" port=10250
kubelet eviction_manager.go:\d+\] "Eviction manager: must evict pod\(s\) to reclaim" resourceName="ephemeral-storage"
kubelet "Container runtime sanity check failed" err="rpc error: code = Unavailable
kubelet "Node became not ready" node="node01"
kubelet "Unable to register node with API server" err="Post .*:6444/api/v1/nodes.*connection refused"
kubelet reflector.go:\d+\] "Failed to watch" err="failed to list \*v1.Service: Get .*connection refused"
kubelet run.go:\d+\] "command failed" .*open /var/lib/kubelet/config.yaml: no such file or directory
kube-apiserver server.go:\d+\] Version: v1
kube-apiserver plugins.go:\d+\] Loaded \d+ mutating admission controller\(s\) .*NodeRestriction
kube-apiserver secure_serving.go:\d+\] Serving securely on .*:6443
kube-controller-manager controllermanager.go:\d+\] "Starting" version="v1
kube-controller-manager Serving securely on 127.0.0.1:10257
kube-controller-manager "Successfully acquired lease" lock="kube-system/kube-controller-manager"
kube-controller-manager "Caches are synced"
kube-scheduler "Starting Kubernetes Scheduler" version="v1
kube-scheduler leaderelection.go:\d+\] "Successfully acquired lease" lock="kube-system/kube-scheduler"
kube-scheduler "Successfully bound pod to node" pod="default/web" node="node01"
kube-scheduler "Unable to schedule pod; no fit; waiting" pod="default/nowhere" err="0/2 nodes"#;

#[test]
fn broken_nodes_show_and_log_what_real_ones_do() {
    let text = on_control_plane(SCRIPT);
    for (name, pattern) in EXPECTED.lines().map(|line| line.split_once(' ').unwrap()) {
        let (found, pattern) = (section(&text, name), Regex::new(pattern).unwrap());
        let is_there = found.lines().any(|line| pattern.is_match(line));
        assert!(is_there, "{name} has no {pattern}:\n{found}");
    }
    let internals =
        Regex::new(r"\.rs:|Os \{|os error|\w::\w|Some\(|kubedrill|hyper|rustls").unwrap();
    let logs = text.split_once("== kubelet\n").unwrap().1;
    let logs = logs.split_once("== end\n").unwrap().0;
    let leaks = Vec::from_iter(logs.lines().filter(|line| internals.is_match(line)));
    assert!(leaks.is_empty(), "{leaks:#?}");
}
