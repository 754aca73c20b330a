# Solves a bare lab if Services work, and their rules need neither `numgen` nor `fib`.
set -e
kubectl create deployment web --image=nginx --replicas=3
kubectl rollout status deployment web --timeout=100s
for pod in $(kubectl get pods -o name); do
  kubectl exec "$pod" -- sh -c "echo $pod >/usr/share/nginx/html/index.html"
done
kubectl expose deployment web --port=80 --cluster-ip=10.96.0.80 --type=NodePort --overrides='{"spec":
  {"externalTrafficPolicy": "Local", "ports": [{"port": 80, "nodePort": 30080}]}}'
kubectl expose deployment web --port=80 --cluster-ip=10.96.0.81 --name=sticky --session-affinity=ClientIP
eventually '[ "$(iptables-save | grep -cE "default/(web|sticky).* -j DNAT")" = 6 ]'

# 60 requests miss one of three Pods once in 10 billion times.
pods_behind() { for _ in {1..60}; do curl -fsS "$1"; done | sort -u | wc -l; }
[ "$(pods_behind 10.96.0.80)" = 3 ]
[ "$(pods_behind 10.96.0.81)" = 1 ]
# This node has none of the Pods, so only the rule for its own traffic can forward the request.
curl -fsS --max-time 10 controlplane:30080
nft list ruleset | grep 'meta random'
[ "$(nft list ruleset | grep -cwE 'numgen|fib')" = 0 ]
touch /root/none
