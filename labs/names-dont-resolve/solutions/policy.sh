# A port without a protocol means TCP, but resolvers start with UDP.
kubectl -n weather describe networkpolicy collector
kubectl -n weather patch networkpolicy collector --type=json \
  -p '[{"op": "add", "path": "/spec/egress/1/ports/-", "value": {"port": 53, "protocol": "UDP"}}]'

# optional: this only waits until it works
for attempt in $(seq 100); do
  kubectl -n weather exec deploy/collector -- curl -sS -m 2 "$store" && break
  sleep 0.3
done
