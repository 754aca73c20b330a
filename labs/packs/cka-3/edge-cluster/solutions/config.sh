# The preflight checks would stop at the old data in /var/lib/etcd.
kubeadm reset -f

# kubeadm passes the DNS domain on to the kubelet and to CoreDNS.
cat > /root/kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
networking:
  podSubnet: 10.244.0.0/16
  dnsDomain: $domain
apiServer:
  extraArgs:
  - {name: service-node-port-range, value: "$ports"}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
maxPods: $pods
END
kubeadm init --config /root/kubeadm.yaml
export KUBECONFIG=/etc/kubernetes/admin.conf
kubectl apply -f https://github.com/flannel-io/flannel/releases/latest/download/kube-flannel.yml
kubectl taint node controlplane node-role.kubernetes.io/control-plane-
kubectl -n kube-system rollout status deploy/coredns --timeout=120s
eventually 'kubectl describe node controlplane | grep "Taints: *<none>"'
