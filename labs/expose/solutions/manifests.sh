# Name the ports. At a terminal, you would use kubectl edit.
kubectl -n radio patch deploy player -p "spec: {template: {spec: {containers: [{name: player,
  ports: [{name: web, containerPort: $web}, {name: stats, containerPort: $stats}]}]}}}"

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

# optional: this only waits until it works
for attempt in $(seq 100); do
  kubectl exec deploy/studio -- curl -sS -m 2 player.radio && break
  sleep 0.3
done
