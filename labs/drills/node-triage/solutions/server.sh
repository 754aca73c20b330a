# The kubelet runs, but looks for the API server on another port than kubectl does.
ssh -n node01 'journalctl -u kubelet | tail'
grep server: /etc/kubernetes/admin.conf
ssh -n node01 "sed -i '/server:/s/:[0-9]*$/:6443/' /etc/kubernetes/kubelet.conf"

# It reads that file only when it starts.
ssh -n node01 systemctl restart kubelet
kubectl wait node/node01 --for=condition=Ready --timeout=120s
