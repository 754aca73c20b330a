# The log has the names that they wait for. Pods that aren't ready normally have none.
service=$(kubectl -n $ns get statefulset store -o jsonpath='{.spec.serviceName}')
kubectl -n $ns apply -f - <<END
apiVersion: v1
kind: Service
metadata: {name: $service}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: store}
END
kubectl -n $ns rollout status statefulset/store --timeout=180s

# The StatefulSet labels each member with its name. Its revision label would change with an update.
target=$(kubectl -n $ns get statefulset store -o jsonpath='{..containerPort}')
kubectl -n $ns expose pod store-$writer --name=writer --port=80 --target-port=$target \
  --selector=statefulset.kubernetes.io/pod-name=store-$writer

# On the host's network, ClusterFirst falls back to the node's resolver.
kubectl -n $ns patch deploy monitor -p 'spec: {template: {spec: {dnsPolicy: ClusterFirstWithHostNet}}}'
kubectl -n $ns rollout status deploy/monitor --timeout=120s
eventually "kubectl -n $ns exec deploy/monitor -- curl -fsSm 3 http://writer"
