# The new classes must be above the priority of reports, and below that of payments.
kubectl -n bakery get pods -o custom-columns=NAME:.metadata.name,PRIORITY:.spec.priority
reports=$(kubectl -n bakery get pods -l app=reports -o jsonpath='{.items[0].spec.priority}')

# task: orders
# A class preempts by default. The new Pods displace two of reports, whose replacements wait.
kubectl create priorityclass orders --value=$((reports + 200))
kubectl -n bakery patch deploy orders -p 'spec: {template: {spec: {priorityClassName: orders}}}'
kubectl -n bakery rollout status deploy/orders --timeout=120s
kubectl -n bakery get events --field-selector reason=Preempted

# task: forecast
# This class only moves its Pods ahead in the queue.
kubectl create priorityclass patient --value=$((reports + 100)) --preemption-policy=Never
kubectl -n bakery patch deploy forecast -p 'spec: {template: {spec: {priorityClassName: patient}}}'
eventually 'kubectl -n bakery describe pods -l app=forecast | grep "Class Name: *patient"'
