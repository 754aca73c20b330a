# The unit fails with 203/EXEC: its drop-in names a program that doesn't exist.
ssh -n node01 'systemctl cat kubelet; command -v kubelet'
ssh -n node01 sed -i s,/usr/local/bin/kubelet,/usr/bin/kubelet, /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf
ssh -n node01 'systemctl daemon-reload && systemctl restart kubelet'

# The unit is also disabled, and the node cordoned.
ssh -n node01 systemctl enable kubelet
kubectl uncordon node01
kubectl -n $space rollout status deploy/$app --timeout=120s
