# The control plane has v1.37.2. A patch release comes from the same repository.
kubectl get nodes
ssh -n node01 'apt-get update && apt-mark unhold kubeadm kubelet kubectl'
ssh -n node01 'apt-get install -y kubeadm=1.37.2-1.1 && kubeadm upgrade node'

# The Pod has an emptyDir, which a drain doesn't delete unless it is told to.
kubectl drain node01 --ignore-daemonsets --delete-emptydir-data
ssh -n node01 'apt-get install -y kubelet=1.37.2-1.1 kubectl=1.37.2-1.1 && apt-mark hold kubeadm kubelet kubectl'
ssh -n node01 'systemctl daemon-reload && systemctl restart kubelet'
eventually 'kubectl get node node01 | grep " Ready.*v1.37.2"'
kubectl uncordon node01
kubectl -n $space rollout status deploy/$app --timeout=120s
