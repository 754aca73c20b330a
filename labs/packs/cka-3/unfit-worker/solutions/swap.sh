# The kubelet refuses to run with swap.
eventually 'ssh -n node01 journalctl -u kubelet | grep -i "swap on"'
ssh -n node01 "swapoff -a && sed -i '/ swap /d' /etc/fstab"

# With that alone, replicas would stay Pending with "Too many pods". A flag sets the limit.
ssh -n node01 'systemctl cat kubelet; cat /etc/default/kubelet'
ssh -n node01 sed -i s/--max-pods=3// /etc/default/kubelet
ssh -n node01 systemctl restart kubelet
kubectl -n $space rollout status deploy/$app --timeout=120s
