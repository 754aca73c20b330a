# A failed Job stays failed, so replace it.
kubectl -n bakery logs job/orders
sed -i "s/backoffLimit: 0/backoffLimit: $retries/" /root/orders.yaml
kubectl replace --force -f /root/orders.yaml

# A running Job accepts a deadline.
kubectl -n bakery patch job invoices -p "spec: {activeDeadlineSeconds: $deadline}"

# Start no run while another is active.
kubectl -n bakery patch cronjob ovens \
  -p "spec: {suspend: false, concurrencyPolicy: Forbid, successfulJobsHistoryLimit: $keep}"

# In a schedule, the minute comes first.
kubectl -n bakery create cronjob dough --image=busybox:1.37 --schedule="$minute $hour * * *" -- echo knead
kubectl -n bakery create job dough-test --from=cronjob/dough

# Wait for the results.
kubectl -n bakery wait job/orders job/dough-test --for=condition=Complete --timeout=120s
kubectl -n bakery wait job/invoices --for=condition=Failed --timeout=120s
kubectl -n bakery wait cronjob/ovens --for=jsonpath='{.status.lastSuccessfulTime}' --timeout=120s
