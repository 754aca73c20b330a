# The API server looks for etcd on 127.0.0.1, where etcd no longer listens.
cd /etc/kubernetes/manifests
grep -e --etcd-servers -e --listen-client-urls kube-apiserver.yaml etcd.yaml
sed -i 's|--listen-client-urls=|&https://127.0.0.1:2379,|' etcd.yaml
eventually 'kubectl get --raw /readyz'

# The Pods stay Pending. The scheduler is refused as the controller manager, whose file its volume has.
eventually 'kubectl -n kube-system logs kube-scheduler-controlplane | grep system:kube-controller-manager'
sed -i s,controller-manager.conf,scheduler.conf, kube-scheduler.yaml
kubectl -n $space rollout status deploy/$app --timeout=120s
