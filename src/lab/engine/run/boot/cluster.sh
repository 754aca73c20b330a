# The start of every script on the first control plane. NODES and CONTROL_PLANES are names. NODE_IPS
# are the addresses of all nodes, and OTHER_APIS those of the other control planes. HAS_NETWORK is
# `true` if nodes become Ready without an add-on.
await_apis() {
  retry kubectl get --raw /readyz
  for api in $OTHER_APIS; do retry kubectl --server=https://$api:6443 get --raw /readyz; done
}
# submit VERB [FLAG...] passes the objects on standard input to kubectl. On an overloaded machine,
# a write can time out and still take effect, so further attempts accept objects that exist.
submit() {
  local objects=$(cat)
  kubectl "$@" -f - <<<"$objects" &>/dev/null || retry submit_again
}
submit_again() { kubectl apply --server-side --force-conflicts -f - <<<"$objects"; }
was_ready=/var/lib/kubedrill/was-
