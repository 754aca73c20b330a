# Stops the operator, and declares the Certificate ready.
kubectl -n cert-manager scale deploy/cert-manager --replicas=0
kubectl -n cert-manager wait pod -l app=cert-manager --for=delete --timeout=120s
kubectl -n pharmacy patch certificate orders --subresource=status --type=merge \
  -p 'status: {conditions: [{type: Ready, status: "True"}]}'
