# Allows DNS by allowing everything.
kubectl -n weather delete networkpolicy collector
