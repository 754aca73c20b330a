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
# Try the next hop from the Pod that makes it. It can't connect to `orders`.
kubectl -n bakery exec deploy/storefront -- curl -sSm 3 orders

# That Service has no endpoints, because its selector doesn't match the Pod's label.
kubectl -n bakery get endpointslices,services -o wide
kubectl -n bakery get pods --show-labels
kubectl -n bakery patch service orders -p 'spec: {selector: {app: orders}}'

# Order as a customer would.
eventually 'curl -fsSm 5 -H "Host: bakery.example" node01:30080/order'
