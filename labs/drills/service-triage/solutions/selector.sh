# The Service has no endpoints: it selects by a label that the Pod doesn't have.
kubectl -n $ns describe service $app
kubectl -n $ns get pods --show-labels
kubectl -n $ns set selector service $app app=$app
address=$(kubectl -n $ns get service $app -o jsonpath='{.spec.clusterIP}')
eventually 'curl -sSm 5 $address'
