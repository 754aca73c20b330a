# task: inside
# Name the ports. kubectl edit works too.
kubectl -n radio patch deploy player -p "spec: {template: {spec: {containers: [{name: player,
  ports: [{name: web, containerPort: $web}, {name: stats, containerPort: $stats}]}]}}}"

# task: inside, nodes, public
# Three Services can select the same Pods.
kubectl -n radio apply -f - <<END
apiVersion: v1
kind: Service
metadata: {name: player}
spec:
  selector: {app: player}
  ports:
  - {name: web, port: 80, targetPort: web}
  - {name: stats, port: 9000, targetPort: stats}
---
apiVersion: v1
kind: Service
metadata: {name: transmitter}
spec:
  type: NodePort
  selector: {app: player}
  ports: [{port: $web, nodePort: $node_port}]
---
apiVersion: v1
kind: Service
metadata: {name: public}
spec:
  type: LoadBalancer
  selector: {app: player}
  ports: [{port: 80, targetPort: $web}]
END
kubectl -n radio rollout status deploy/player --timeout=120s
kubectl -n radio wait --for=jsonpath=.status.loadBalancer.ingress service/public --timeout=120s

# Try it from a Pod.
eventually 'kubectl exec deploy/studio -- curl -sS -m 2 player.radio'
