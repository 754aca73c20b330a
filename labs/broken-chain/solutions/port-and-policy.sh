# task: home
# The controller answers 502, so it has found a Pod, but can't connect to it.
curl -H 'Host: bakery.example' node01:30080/

# The Service forwards to port 80, but nginx listens on 8080.
kubectl -n bakery describe service/storefront configmap/storefront
kubectl -n bakery patch service storefront -p 'spec: {ports: [{port: 80, targetPort: 8080}]}'

# The controller needs a moment to notice.
eventually 'curl -fsSm 5 -H "Host: bakery.example" node01:30080/'

# task: order
# Try the next hop from the Pod that makes it. `orders` answers 504: its packets to the ledger are
# dropped.
kubectl -n bakery exec deploy/storefront -- curl -sSm 3 orders

# The policy allows the Service's port, but packets arrive at the Pod's, 8080.
kubectl -n bakery describe networkpolicy/ledger service/ledger
kubectl -n bakery patch networkpolicy ledger --type=json \
  -p '[{"op": "replace", "path": "/spec/ingress/0/ports/0/port", "value": 8080}]'

# Order as a customer would.
eventually 'curl -fsSm 5 -H "Host: bakery.example" node01:30080/order'
