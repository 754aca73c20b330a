# 503: the Ingress names a port that the Service doesn't have.
kubectl -n bakery describe ingress bakery
kubectl -n bakery patch ingress bakery --type=json -p '[{"op": "replace",
  "path": "/spec/rules/0/http/paths/0/backend/service/port/number", "value": 80}]'

# Two digits of the ledger's port are swapped. nginx needs a restart to see the change.
kubectl -n bakery get configmap orders -o yaml | sed s/ledger:5894/ledger:5984/ | kubectl replace -f -
kubectl -n bakery rollout restart deploy/orders
kubectl -n bakery rollout status deploy/orders --timeout=120s

# optional: this only waits until it works
for attempt in $(seq 100); do
  curl -fsS -m 5 -H 'Host: bakery.example' node01:30080/order && break
  sleep 0.3
done
