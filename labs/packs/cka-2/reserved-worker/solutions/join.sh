# Change each thing twice: now, and in the file that is read at boot.
ssh -n node01 "swapoff -a && sed -i '/ swap /d' /etc/fstab"
ssh node01 'cat > /etc/sysctl.d/kubernetes.conf' <<END
net.ipv4.ip_forward = 1
net.core.somaxconn = $connections
END
ssh -n node01 sysctl --system

# The control plane prints the command, and the worker runs it.
ssh -n node01 "$(kubeadm token create --print-join-command)"
eventually 'kubectl get node node01 | grep -w Ready'
kubectl label node node01 team=$team
kubectl taint node node01 team=$team:NoSchedule
