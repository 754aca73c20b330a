# containerd runs, but the kubelet finds no CRI service at its socket.
eventually 'ssh -n node01 journalctl -u kubelet | grep "CRI v1 runtime API"'
ssh -n node01 cat /etc/containerd/config.toml
echo /etc/containerd/config.toml > /opt/worker/file.txt

# containerd reads its configuration when it starts.
ssh -n node01 sed -i /disabled_plugins/d /etc/containerd/config.toml
ssh -n node01 systemctl restart containerd kubelet
kubectl -n $space rollout status deploy/$app --timeout=120s
