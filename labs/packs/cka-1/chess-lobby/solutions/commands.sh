# `expose` can't choose the node port or the time-out, so set those afterwards.
target=$(kubectl -n $ns get deploy lobby -o jsonpath='{..containerPort}')
kubectl -n $ns expose deploy lobby --type=NodePort --port=80 --target-port=$target
kubectl -n $ns patch service lobby -p "spec: {ports: [{port: 80, nodePort: $node_port}],
  sessionAffinity: ClientIP, sessionAffinityConfig: {clientIP: {timeoutSeconds: $((stay * 60))}}}"

# Without a cluster IP, the name resolves to the Pods.
kubectl -n $ns expose deploy lobby --name=tables --cluster-ip=None

# An alias exists only in DNS.
kubectl -n $ns create service externalname $alias --external-name=www.example.com

# Test the node port.
eventually "curl -fsSm 3 controlplane:$node_port"
