# 502: nothing listens on the Service's targetPort.
kubectl -n bakery describe service/storefront configmap/storefront
kubectl -n bakery patch service storefront -p 'spec: {ports: [{port: 80, targetPort: 8080}]}'

# 504: the policy allows the Service's port, but packets arrive at the Pod's.
kubectl -n bakery describe networkpolicy ledger
kubectl -n bakery patch networkpolicy ledger --type=json \
  -p '[{"op": "replace", "path": "/spec/ingress/0/ports/0/port", "value": 8080}]'

# optional: this only waits until it works
for attempt in $(seq 100); do
  curl -fsS -m 5 -H 'Host: bakery.example' node01:30080/order && break
  sleep 0.3
done
