# The new classes must be below the priority of payments, and above that of reports.
payments=$(kubectl -n bakery get pods -l app=payments -o jsonpath='{.items[0].spec.priority}')

# task: forecast
# This class only moves its Pods ahead in the queue.
kubectl apply -f - <<END
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: patient}
value: $((payments - 2))
preemptionPolicy: Never
END
kubectl -n bakery patch deploy forecast -p 'spec: {template: {spec: {priorityClassName: patient}}}'
eventually 'kubectl -n bakery describe pods -l app=forecast | grep preemptionPolicy=Never'

# task: orders
# The room that these Pods make is kept for them, although forecast has waited longer.
kubectl apply -f - <<END
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: orders}
value: $((payments - 1))
globalDefault: false
END
kubectl -n bakery patch deploy orders -p 'spec: {template: {spec: {priorityClassName: orders}}}'
kubectl -n bakery rollout status deploy/orders --timeout=120s
