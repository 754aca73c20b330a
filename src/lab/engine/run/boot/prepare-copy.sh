# Makes a cluster ready to be copied. Its kubelets have stopped.
export KUBECONFIG=/etc/kubernetes/super-admin.conf
set -eo pipefail
# Lists the objects of a kind that have a condition, for resume.sh. Like a first start, it waits for
# CoreDNS and kube-proxy only if the lab asks for that.
record_condition() {
  kubectl get "$1" -A -l 'k8s-app notin (kube-dns, kube-proxy)' -o go-template='{{range .items}}{{$object := .}}{{range .status.conditions}}
{{- if and (eq .type "'"$2"'") (eq .status "True") (not $object.metadata.deletionTimestamp)}}---
apiVersion: {{$object.apiVersion}}
kind: {{$object.kind}}
metadata: {namespace: "{{$object.metadata.namespace}}", name: "{{$object.metadata.name}}"}
{{end}}{{end}}{{end}}' >"$was_ready$2"
}
record_condition pods Ready
record_condition deployments Available
# A copy's containers start for the first time, so no status may claim that they have run.
reset_status() {
  kubectl -n "$1" patch pod "$2" --subresource=status --type=merge --field-manager=kubelet -p 'status:
    {phase: Pending, conditions: null, containerStatuses: null, initContainerStatuses: null,
     podIP: null, podIPs: null, startTime: null}' ||
    # A controller may have deleted it meanwhile.
    [ -z "$(kubectl -n "$1" get pod "$2" --ignore-not-found -o name 2>&1)" ]
}
kubectl get pods -A -o jsonpath='{range .items[*]}{.metadata.namespace} {.metadata.name}{"\n"}{end}' \
  --field-selector='spec.nodeName!=,status.phase!=Succeeded,status.phase!=Failed' |
  while read -r namespace name; do
    retry reset_status "$namespace" "$name"
  done
