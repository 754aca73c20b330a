# task: home
# The controller answers 502, so it has found a Pod, but can't connect to it.
curl -H 'Host: bakery.example' node01:30080/

# The Service forwards to port 80, but nginx listens on 8080.
kubectl -n bakery describe service/storefront configmap/storefront
kubectl -n bakery patch service storefront -p 'spec: {ports: [{port: 80, targetPort: 8080}]}'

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
