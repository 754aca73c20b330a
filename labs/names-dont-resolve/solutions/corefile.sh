# CoreDNS crashes, and its log says why.
kubectl -n kube-system logs -l k8s-app=kube-dns
kubectl -n kube-system get configmap coredns -o yaml | sed s/foward/forward/ | kubectl replace -f -

# optional: the Pods would also recover after their back-off
kubectl -n kube-system rollout restart deploy/coredns
kubectl -n kube-system rollout status deploy/coredns --timeout=120s

# optional: this only waits until it works
for attempt in $(seq 100); do
  kubectl -n weather exec deploy/collector -- curl -sS -m 2 "$store" && break
  sleep 0.3
done
