# task: resolve
# The Pod doesn't ask kube-dns, but the node's name server, which knows nothing about Services.
kubectl -n weather exec deploy/collector -- cat /etc/resolv.conf
kubectl -n kube-system get service kube-dns

# That is what `dnsPolicy: Default` does. The cluster's DNS is ClusterFirst.
kubectl -n weather get deploy collector -o yaml | grep dnsPolicy
kubectl -n weather patch deploy collector -p 'spec: {template: {spec: {dnsPolicy: ClusterFirst}}}'
kubectl -n weather rollout status deploy/collector --timeout=120s

# Try the name again.
eventually "kubectl -n weather exec deploy/collector -- curl -sS -m 2 $store"
