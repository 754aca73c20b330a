# Upgrades both nodes from the release $OLD to the version $NEW, such as v1.37.2.
upgrade() {
  ssh -n "$1" "set -e
    sed -i s/v$OLD/${NEW%.*}/ /etc/apt/sources.list.d/kubernetes.list
    apt-get update
    apt-get install -y kubeadm
    kubeadm upgrade $2"
  kubectl drain "$1" --ignore-daemonsets
  ssh -n "$1" 'apt-get install -y kubelet kubectl && systemctl daemon-reload && systemctl restart kubelet'
  kubectl uncordon "$1"
  kubectl wait node "$1" --for=jsonpath='{.status.nodeInfo.kubeletVersion}'="$NEW" --timeout=300s
}
set -e
export KUBECONFIG=/etc/kubernetes/admin.conf
upgrade controlplane "apply -y $NEW"
upgrade node01 node
kubectl wait --for=condition=Ready node controlplane node01 --timeout=300s
kubectl -n kube-system rollout status daemonset/kube-proxy --timeout=300s
kubectl -n kube-system rollout status deployment/coredns --timeout=300s
