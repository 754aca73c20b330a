# The container declares two ports. Find the name of the right one.
name=$(kubectl -n $ns get deploy $app -o jsonpath="{..ports[?(@.containerPort==$target)].name}")
kubectl -n $ns expose deploy $app --name=$service --port=$port --target-port=$name
address=$(kubectl -n $ns get service $service -o jsonpath='{.spec.clusterIP}')
eventually 'curl -sSm 5 $address:$port'
