# task: home
# The controller answers 503, so it has a rule, but nowhere to send the request.
curl -H 'Host: bakery.example' node01:30080/

# The Ingress names port 8000, but the Service has port 80.
kubectl -n bakery describe ingress/bakery service/storefront
kubectl -n bakery patch ingress bakery --type=json -p '[{"op": "replace",
  "path": "/spec/rules/0/http/paths/0/backend/service/port/number", "value": 80}]'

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
