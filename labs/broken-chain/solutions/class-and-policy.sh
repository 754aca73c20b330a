# task: home
# The controller answers 404, so it knows no rule for this host.
curl -H 'Host: bakery.example' node01:30080/

# It serves only the Ingresses of its own class, and this one names a class that doesn't exist.
kubectl -n bakery get ingress,ingressclass
kubectl -n bakery patch ingress bakery -p 'spec: {ingressClassName: nginx}'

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
