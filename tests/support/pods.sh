# Functions for the tables that lab.rs describes.
cd /root
until_ok 'kubectl get serviceaccount default'

timeout_s=${timeout_s:-120}
scenario_name=setup
# prints COMMAND PATTERN leaves the output in the caller's `words`.
prints() {
  local output
  output=$(eval "$1" 2>&1 </dev/null)
  read -rd '' -a words <<<"$output"
  eval "[[ \"\${words[*]}\" == $2 ]]"
}
report() { printf '[%s] %s\n  expected: %s\n  printed:  %s\n' "$scenario_name" "$1" "$2" "${words[*]}"; }
row() {
  local began=$SECONDS words
  until prints "$1" "$2"; do
    # The test has failed, so later rows get less time.
    ((SECONDS - began < timeout_s)) || { report "$1" "$2"; timeout_s=${later_timeout_s:-5}; return; }
    ((SECONDS - began < 2)) && sleep "${pause:-0.1}" || sleep "${pause:-0.3}"
  done
}
always() {
  local delay words
  for delay in 0 0.5 0.5 0.5 0.5; do
    sleep $delay
    prints "$1" "$2" || { report "always $1" "$2"; return; }
  done
}
step() { eval "$1" >step.log 2>&1 </dev/null || { echo "[$scenario_name] $1: failed"; cat step.log; }; }

# object KIND NAME FIELDS
object() { printf -- '---\n{apiVersion: v1, kind: %s, metadata: {name: %s, labels: {app: %s}}, %s}\n' "$1" "$2" "$2" "$3"; }
# container NAME SCRIPT [FIELDS]
container() { echo "{name: $1, image: '${image:-busybox:1.37}', ${2:+command: [sh, -c, \"${2//\"/\\\"}\"],} $3}"; }
# pod NAME SCRIPT [CONTAINER FIELDS [SPEC FIELDS]]; `once` is the same without restarts.
pod() { object Pod "$1" "spec: {nodeName: ${node:-controlplane}, containers: [$(container c "$2" "$3")], $4}"; }
once() { pod "$1" "$2" "$3" "restartPolicy: Never, $4"; }
# with_volume NAME SOURCE [SCRIPT [MOUNT FIELDS [SPEC FIELDS]]] mounts a volume at /v.
with_volume() { once "$1" "${3:-true}" "volumeMounts: [{name: v, mountPath: /v, $4}]" "volumes: [{name: v, $2}], $5"; }
idle="trap 'exit 0' TERM; sleep 999 & wait"
# The node's /srv/out as /out.
out='volumeMounts: [{name: out, mountPath: /out}]'
outs='volumes: [{name: out, hostPath: {path: /srv/out, type: DirectoryOrCreate}}]'

# The columns READY, STATUS and RESTARTS.
get() { set -- $(kubectl get pod "$1" --no-headers); echo "$2 $3 $4"; }
status() { kubectl get pod "$1" -o "jsonpath={.status.$2}"; }
of() { status "$1" "containerStatuses[0].$2"; }
condition() { status "$1" "conditions[?(@.type==\"$2\")].$3"; }
# events POD [REASON] prints their messages.
events() { kubectl get events --field-selector "involvedObject.name=$1${2:+,reason=$2}" -o 'jsonpath={.items[*].message}'; }
# story POD prints the types and reasons of its containers' events, except those about images.
story() {
  kubectl get events --field-selector "involvedObject.name=$1" -o 'jsonpath={range .items[?(@.involvedObject.fieldPath)]}{.type}:{.reason}{"\n"}{end}' |
    grep -v -e Pull -e BuiltInImage
}
conditions() { kubectl get pod "$1" -o 'jsonpath={range .status.conditions[*]}{.type}={.status} {end}'; }
describe() { kubectl describe pod "$1"; }
logs() { kubectl logs "$@"; }
inside() { kubectl exec "$1" -c c -- sh -c "$2"; }
fetch() { request "$(status "$1" podIP)" 80; }
request() ( exec 3<>"/dev/tcp/$1/$2" && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && cat <&3 )
node_ready() { kubectl get node "$1" -o 'jsonpath={range .status.conditions[?(@.type=="Ready")]}{.status} {.message}{end}'; }
