# Creates what `kubeadm init` and `kubeadm join` leave in the API. Standard input has the objects.
export KUBECONFIG=/etc/kubernetes/super-admin.conf
uploads=$(cat)
await_apis
kubectl create -f - <<<"${uploads/CA_DATA/$(base64 -w0 /etc/kubernetes/pki/ca.crt)}" >/dev/null || exit
# A kubelet may not give its node a role.
retry kubectl label node $CONTROL_PLANES --overwrite \
  node-role.kubernetes.io/control-plane= node.kubernetes.io/exclude-from-external-load-balancers=
if $HAS_NETWORK; then retry kubectl wait --for=condition=Ready node $NODES; else retry kubectl get node $NODES; fi
# Pods are refused until the controller manager has created this.
retry kubectl get serviceaccount default
# The other API servers learn of the administrator's binding through their watches.
for api in $OTHER_APIS; do
  retry kubectl --kubeconfig=/etc/kubernetes/admin.conf --server=https://$api:6443 auth can-i '*' '*'
done
