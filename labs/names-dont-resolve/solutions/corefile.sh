# task: resolve
# CoreDNS crashes, and its log names the line of the Corefile that it doesn't understand.
kubectl -n kube-system get pods -l k8s-app=kube-dns
kubectl -n kube-system logs -l k8s-app=kube-dns

# Correct the spelling in the ConfigMap. kubectl edit works too.
kubectl -n kube-system get configmap coredns -o yaml | sed s/foward/forward/ | kubectl replace -f -

# optional: the Pods would also recover after their back-off
kubectl -n kube-system rollout restart deploy/coredns
kubectl -n kube-system rollout status deploy/coredns --timeout=120s

# Try the name again.
eventually "kubectl -n weather exec deploy/collector -- curl -sS -m 2 $store"
