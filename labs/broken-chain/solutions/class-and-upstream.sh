# task: home
# The controller answers 404, so it knows no rule for this host.
curl -H 'Host: bakery.example' node01:30080/

# It serves only the Ingresses of its own class, and this one names a class that doesn't exist.
kubectl -n bakery get ingress,ingressclass
kubectl -n bakery patch ingress bakery -p 'spec: {ingressClassName: nginx}'

# The controller needs a moment to notice.
eventually 'curl -fsSm 5 -H "Host: bakery.example" node01:30080/'

# task: order
# Try the next hop from the Pod that makes it. `orders` answers, but with an error.
kubectl -n bakery exec deploy/storefront -- curl -sSm 3 orders

# It calls the ledger on port 5894, but that Service has port 5984.
kubectl -n bakery describe configmap/orders service/ledger
kubectl -n bakery get configmap orders -o yaml | sed s/ledger:5894/ledger:5984/ | kubectl replace -f -

# nginx reads its configuration only when it starts.
kubectl -n bakery rollout restart deploy/orders
kubectl -n bakery rollout status deploy/orders --timeout=120s

# Order as a customer would.
eventually 'curl -fsSm 5 -H "Host: bakery.example" node01:30080/order'
