# The kubelet finds no runtime. A masked unit can be neither started nor enabled.
eventually 'ssh -n node01 journalctl -u kubelet | grep containerd.sock'
ssh -n node01 'systemctl unmask containerd && systemctl enable --now containerd'

# With that alone, replicas would stay Pending with "Too many pods". Compare the two kubelets' files.
ssh -n node01 cat /var/lib/kubelet/config.yaml | grep -vxFf /var/lib/kubelet/config.yaml
ssh -n node01 sed -i /^maxPods:/d /var/lib/kubelet/config.yaml
ssh -n node01 systemctl restart kubelet
kubectl -n $space rollout status deploy/$app --timeout=120s
