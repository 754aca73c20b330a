# The Pod's name server isn't the address of the Service kube-dns. The kubelet writes that file.
kubectl -n $front exec deploy/checkout -- cat /etc/resolv.conf
kubectl -n kube-system get service kube-dns
sed -i s/10.96.0.100/10.96.0.10/ /var/lib/kubelet/config.yaml
systemctl restart kubelet

# The policy admits only Pods with access=stock. The new Pod also gets the right name server.
kubectl -n $back describe networkpolicy stock
kubectl -n $front patch deploy checkout -p 'spec: {template: {metadata: {labels: {access: stock}}}}'
kubectl -n $front rollout status deploy/checkout --timeout=120s
eventually 'kubectl -n $front exec deploy/checkout -- wget -qO- -T 3 stock.$back'
