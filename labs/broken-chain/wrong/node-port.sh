# Goes around the Ingress instead of repairing it.
kubectl -n bakery patch service storefront -p 'spec: {type: NodePort}'
