# The newest packages have the control plane's version.
kubectl drain node01 --ignore-daemonsets --delete-emptydir-data
ssh -n node01 'apt-get update && apt-get install -y --allow-change-held-packages kubeadm kubelet kubectl'
ssh -n node01 'apt-mark hold kubeadm kubelet kubectl && kubeadm upgrade node && systemctl restart kubelet'
kubectl uncordon node01
kubectl -n $space rollout status deploy/$app --timeout=120s
