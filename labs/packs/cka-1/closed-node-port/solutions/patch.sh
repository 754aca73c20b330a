# The Service has an endpoint. It must lead to the TCP port in the program's arguments.
kubectl -n $space describe service seats
listen=$(kubectl -n $space get deploy seats -o jsonpath='{..command}' | grep -oP 'listen=:\K\d+')
kubectl -n $space patch service seats --type=merge \
  -p "spec: {ports: [{port: 80, protocol: TCP, targetPort: $listen, nodePort: $node_port}]}"

# With the policy Local, only the node with the Pod would answer clients from outside.
kubectl -n $space patch service seats -p 'spec: {externalTrafficPolicy: Cluster}'
eventually 'curl -fsS -m 2 controlplane:$node_port'
