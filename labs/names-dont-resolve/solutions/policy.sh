# task: resolve
# CoreDNS is fine, but the collector's policy allows port 53 only over TCP.
kubectl -n kube-system get pods,endpointslices -l k8s-app=kube-dns
kubectl -n weather describe networkpolicy collector

# Resolvers start with UDP, so add that. The rest of the policy keeps the collector from billing.
kubectl -n weather patch networkpolicy collector --type=json \
  -p '[{"op": "add", "path": "/spec/egress/1/ports/-", "value": {"port": 53, "protocol": "UDP"}}]'

# Try the name again.
eventually "kubectl -n weather exec deploy/collector -- curl -sS -m 2 $store"
