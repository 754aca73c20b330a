# Name the ports. At a terminal, you would use kubectl edit.
kubectl -n radio patch deploy player -p "spec: {template: {spec: {containers: [{name: player,
  ports: [{name: web, containerPort: $web}, {name: stats, containerPort: $stats}]}]}}}"

# `create service` selects app=NAME, which happens to be right here.
kubectl -n radio create service clusterip player --tcp=80:web --tcp=9000:stats

# `expose` copies the Deployment's selector.
kubectl -n radio expose deploy player --name=public --type=LoadBalancer --port=80 --target-port=web
kubectl -n radio expose deploy player --name=transmitter --type=NodePort --port=80 --target-port=web
kubectl -n radio patch service transmitter -p "spec: {ports: [{port: 80, nodePort: $node_port}]}"
kubectl -n radio rollout status deploy/player --timeout=120s

# optional: this only waits until it works
for attempt in $(seq 100); do curl -sS -m 2 "controlplane:$node_port" && break; sleep 0.3; done
