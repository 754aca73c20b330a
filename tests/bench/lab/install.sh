# Turns two bare machines into a Ready cluster of the release $OLD, with Flannel and DNS.
prepare() {
  modprobe -a overlay br_netfilter
  sysctl -w net.ipv4.ip_forward=1
  local repository=https://pkgs.k8s.io/core:/stable:/v$1/deb/ key=/etc/apt/keyrings/kubernetes.gpg
  curl -fsSL "${repository}Release.key" | gpg --dearmor -o $key
  echo "deb [signed-by=$key] $repository /" >/etc/apt/sources.list.d/kubernetes.list
  apt-get update
  apt-get install -y containerd kubelet kubeadm kubectl
}
set -e
for node in controlplane node01; do ssh -n $node "$(declare -f prepare); set -e; prepare $OLD"; done

export KUBECONFIG=/etc/kubernetes/admin.conf
kubeadm init --pod-network-cidr=10.244.0.0/16
kubectl apply -f https://github.com/flannel-io/flannel/releases/latest/download/kube-flannel.yml
ssh -n node01 "$(kubeadm token create --print-join-command)"
kubectl wait --for=create node/node01 --timeout=300s
kubectl wait --for=condition=Ready node controlplane node01 --timeout=300s
kubectl -n kube-system rollout status deployment/coredns --timeout=300s
