# The kubelet's error names a socket that doesn't exist.
eventually 'ssh -n node01 journalctl -u kubelet | grep "CRI v1 runtime API"'
ssh -n node01 'ls /run/containerd; grep containerRuntimeEndpoint /var/lib/kubelet/config.yaml'
echo /var/lib/kubelet/config.yaml > /opt/worker/file.txt
ssh -n node01 sed -i s,run/containerd.sock,run/containerd/containerd.sock, /var/lib/kubelet/config.yaml

# optional: systemd tries again every ten seconds
ssh -n node01 systemctl restart kubelet
kubectl -n $space rollout status deploy/$app --timeout=120s
