# Compare the two kubelets' files. Without its debugging handlers, a kubelet serves no logs and no exec.
ssh -n node01 cat /var/lib/kubelet/config.yaml | grep -vxFf /var/lib/kubelet/config.yaml
ssh -n node01 sed -i /^enableDebuggingHandlers:/d /var/lib/kubelet/config.yaml
ssh -n node01 systemctl restart kubelet

# With serverTLSBootstrap, it has no serving certificate until somebody approves its latest request.
eventually 'kubectl get csr -o name | xargs kubectl certificate approve && kubectl -n $space logs deploy/settlement | grep rejected'
kubectl -n $space logs deploy/settlement | awk '/rejected/ { print $2 }' > /opt/settlement/transfer.txt
