# The kubelet keeps exiting, because it doesn't know a flag.
eventually 'ssh -n node01 journalctl -u kubelet | grep "unknown flag"'

# The unit takes extra flags from /etc/default/kubelet.
ssh -n node01 systemctl cat kubelet
ssh -n node01 'echo KUBELET_EXTRA_ARGS= > /etc/default/kubelet'

# optional: systemd tries again every ten seconds
ssh -n node01 systemctl restart kubelet
kubectl wait node/node01 --for=condition=Ready --timeout=120s
