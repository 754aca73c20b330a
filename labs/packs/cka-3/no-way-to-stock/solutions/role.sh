# CoreDNS isn't ready, because it may not list EndpointSlices. Its role has them in the wrong API group.
eventually 'kubectl -n kube-system logs deploy/coredns | grep -i forbidden'
kubectl patch clusterrole system:coredns --type=json \
  -p '[{"op": "replace", "path": "/rules/1/apiGroups", "value": ["discovery.k8s.io"]}]'

# The policy admits only namespaces with zone=sales.
kubectl -n $back describe networkpolicy stock
kubectl label namespace $front zone=sales --overwrite
kubectl -n kube-system rollout status deploy/coredns --timeout=120s
eventually 'kubectl -n $front exec deploy/checkout -- wget -qO- -T 3 stock.$back'
