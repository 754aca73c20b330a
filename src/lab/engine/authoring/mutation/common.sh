# The start of every script that makes or undoes a mutation.
set -e
# Only the control plane that created the cluster has the first file.
export KUBECONFIG=/etc/kubernetes/super-admin.conf
[ -e $KUBECONFIG ] || KUBECONFIG=/etc/kubernetes/admin.conf
pki=/etc/kubernetes/pki/etcd
export ETCDCTL_CACERT=$pki/ca.crt ETCDCTL_CERT=$pki/server.crt ETCDCTL_KEY=$pki/server.key
export ETCDCTL_ENDPOINTS=https://$HOSTNAME:2379 ETCDCTL_COMMAND_TIMEOUT=30s
# The node may have none installed.
etcdctl() { /usr/local/lib/kubedrill/kubedrill etcdctl "$@"; }
