# No control-plane container exists, although the manifests do. The kubelet looks elsewhere.
crictl ps -a
grep staticPodPath /var/lib/kubelet/config.yaml
sed -i s,/etc/kubelet/manifests,/etc/kubernetes/manifests, /var/lib/kubelet/config.yaml
systemctl restart kubelet
eventually 'kubectl get --raw /readyz'

# The ReplicaSet gets no Pods and has no events: its controller is switched off.
kubectl -n $space get deploy,rs,pods
sed -i s/,-replicaset// /etc/kubernetes/manifests/kube-controller-manager.yaml
kubectl -n $space rollout status deploy/$app --timeout=120s
