//! Resizing a running Pod.

use crate::support::lab::{on_cluster, section};

const SCRIPT: &str = r#"
kubectl create -f - <<END
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  nodeName: controlplane
  containers:
  - name: c
    image: busybox:1.37
    command: [sh, -c, 'until [ -e /tmp/go ]; do sleep 0.1; done; head -c 100M /dev/zero | tail | sleep 9999']
    resources: {requests: {cpu: 1m}}
END
shows() { until_ok "kubectl get pod p -o jsonpath='{$1}' | grep -x '$2'"; }
resize() { kubectl patch pod p --subresource resize -p "spec: {containers: [{name: c, resources: {$1}}]}"; }
shows ..allocatedResources.cpu 1m
# The control plane has reserved some of the CPU, so all of it is too much.
resize "requests: {cpu: $(kubectl get node controlplane -o jsonpath='{.status.allocatable.cpu}')}"
shows '.status.conditions[?(@.type=="PodResizePending")].reason' Deferred
systemctl restart kubelet
resize 'requests: {cpu: 2m}, limits: {memory: 50Mi}'
shows '.status.containerStatuses[0].resources.limits.memory' 50Mi
echo "== resized"
kubectl get pod p -o jsonpath='{..allocatedResources.cpu} {..restartCount} {.status.conditions[*].type}{"\n"}'
echo "== enforced"
kubectl exec p -- touch /tmp/go
shows ..lastState.terminated.reason OOMKilled
"#;

#[test]
fn a_new_memory_limit_is_enforced_without_a_restart() {
    let text = on_cluster("workers = 0", SCRIPT);
    assert_eq!(
        section(&text, "resized"),
        "2m 0 PodReadyToStartContainers Initialized Ready ContainersReady PodScheduled\n",
        "{text}"
    );
}
