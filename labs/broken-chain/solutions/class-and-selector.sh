# 404: no controller serves the Ingress's class.
kubectl -n bakery get ingress,ingressclass
kubectl -n bakery patch ingress bakery -p 'spec: {ingressClassName: nginx}'

# 502: the Service orders has no endpoints.
kubectl -n bakery get endpointslices
kubectl -n bakery patch service orders -p 'spec: {selector: {app: orders}}'

# optional: this only waits until it works
for attempt in $(seq 100); do
  curl -fsS -m 5 -H 'Host: bakery.example' node01:30080/order && break
  sleep 0.3
done
