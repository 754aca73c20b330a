# The start of every script on the first control plane. NODES and CONTROL_PLANES are names. NODE_IPS
# are the addresses of all nodes, and OTHER_APIS those of the other control planes. HAS_NETWORK is
# `true` if nodes become Ready without an add-on.
await_apis() {
  retry kubectl get --raw /readyz
  for api in $OTHER_APIS; do retry kubectl --server=https://$api:6443 get --raw /readyz; done
}
was_ready=/var/lib/kubedrill/was-
