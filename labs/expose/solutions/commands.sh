# task: inside
# A Service can refer only to names that the container declares. kubectl edit works too.
kubectl -n radio patch deploy player -p "spec: {template: {spec: {containers: [{name: player,
  ports: [{name: web, containerPort: $web}, {name: stats, containerPort: $stats}]}]}}}"
kubectl -n radio rollout status deploy/player --timeout=120s

# `create service` selects app=NAME, which happens to be right here.
kubectl -n radio create service clusterip player --tcp=80:web --tcp=9000:stats
eventually 'kubectl exec deploy/studio -- curl -sS -m 2 player.radio'

# task: nodes
# `expose` copies the Deployment's selector. With --port, it leaves out the statistics.
kubectl -n radio expose deploy player --name=transmitter --type=NodePort --port=80 --target-port=$web

# It can't choose the node port, so change that afterwards.
kubectl -n radio patch service transmitter -p "spec: {ports: [{port: 80, nodePort: $node_port}]}"

# Every node answers, even one that doesn't run the Pod.
eventually "curl -sS -m 2 controlplane:$node_port"
eventually "curl -sS -m 2 node01:$node_port"

# task: public
# A Service of the type LoadBalancer gets an address of its own, shown as EXTERNAL-IP.
kubectl -n radio expose deploy player --name=public --type=LoadBalancer --port=80 --target-port=$web
kubectl -n radio wait service/public --for=jsonpath='{.status.loadBalancer.ingress}' --timeout=120s
kubectl -n radio get service public
