# The kubelet runs, but its connections are refused: the API server's port is 6443.
ssh -n node01 'journalctl -u kubelet -n 5; grep server: /etc/kubernetes/kubelet.conf'
ssh -n node01 sed -i s/:8443/:6443/ /etc/kubernetes/kubelet.conf
ssh -n node01 systemctl restart kubelet

# The unit is also disabled, and the node cordoned.
ssh -n node01 systemctl enable kubelet
kubectl uncordon node01
kubectl -n $space rollout status deploy/$app --timeout=120s
