# The Service has an endpoint, but with another port than the container's.
kubectl -n $ns describe service $app
target=$(kubectl -n $ns get deploy $app -o jsonpath='{..containerPort}')
kubectl -n $ns patch service $app -p "spec: {ports: [{port: 80, targetPort: $target}]}"
address=$(kubectl -n $ns get service $app -o jsonpath='{.spec.clusterIP}')
eventually 'curl -sSm 5 $address'
