# Creates what `kubeadm init` and `kubeadm join` leave in the API. Standard input has the objects.
export KUBECONFIG=/etc/kubernetes/super-admin.conf
objects=$(cat)
await_apis
submit create --field-manager=kubeadm <<<"$objects" &
retry kubectl label node $CONTROL_PLANES --overwrite \
  node-role.kubernetes.io/control-plane= node.kubernetes.io/exclude-from-external-load-balancers=
retry kubectl taint node $CONTROL_PLANES --overwrite node-role.kubernetes.io/control-plane:NoSchedule
if $HAS_NETWORK; then retry kubectl wait --for=condition=Ready node $NODES; else retry kubectl get node $NODES; fi
# Pods are refused until the controller manager has created this.
retry kubectl get serviceaccount default
wait $! || exit
# The other API servers learn of the administrator's binding through their watches.
for api in $OTHER_APIS; do
  retry kubectl --kubeconfig=/etc/kubernetes/admin.conf --server=https://$api:6443 auth can-i '*' '*'
done
