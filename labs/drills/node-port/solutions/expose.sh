# Without --target-port, the Service would send to its own port number.
target=$(kubectl -n $ns get deploy $app -o jsonpath='{..containerPort}')
kubectl -n $ns expose deploy $app --name=$app-public --type=NodePort --port=$port --target-port=$target
kubectl -n $ns patch service $app-public -p "spec: {ports: [{port: $port, nodePort: $node_port}]}"
eventually 'curl -sSm 5 192.168.10.150:$node_port'
