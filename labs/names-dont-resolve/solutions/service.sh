# CoreDNS is running, but its Service selects other labels.
kubectl -n kube-system describe service kube-dns
kubectl -n kube-system get pods --show-labels
kubectl -n kube-system patch service kube-dns -p 'spec: {selector: {k8s-app: kube-dns}}'

# optional: this only waits until it works
for attempt in $(seq 100); do
  kubectl -n weather exec deploy/collector -- curl -sS -m 2 "$store" && break
  sleep 0.3
done
