# task: home
# The controller answers 404, so it knows no rule for this host.
curl -H 'Host: bakery.example' node01:30080/

# It serves only the Ingresses of its own class, and this one names a class that doesn't exist.
kubectl -n bakery get ingress,ingressclass
kubectl -n bakery patch ingress bakery -p 'spec: {ingressClassName: nginx}'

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
