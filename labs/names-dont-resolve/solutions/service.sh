# task: resolve
# CoreDNS is running, but its Service has no endpoints: it selects a label that the Pods don't have.
kubectl -n kube-system describe service kube-dns
kubectl -n kube-system get pods --show-labels

# Correct the Service. Labels set on the Pods would last only until they are replaced.
kubectl -n kube-system patch service kube-dns -p 'spec: {selector: {k8s-app: kube-dns}}'

# Try the name again.
eventually "kubectl -n weather exec deploy/collector -- curl -sS -m 2 $store"
