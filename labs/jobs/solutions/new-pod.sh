# task: retry
# The log shows the only attempt that the Job was allowed.
kubectl -n bakery logs job/orders

# backoffLimit is the number of retries. A failed Job stays failed, so replace it.
sed -i "s/backoffLimit: 0/backoffLimit: $retries/" /root/orders.yaml
kubectl replace --force -f /root/orders.yaml

# task: deadline
# A running Job accepts a deadline.
kubectl -n bakery patch job invoices -p "spec: {activeDeadlineSeconds: $deadline}"

# task: overlap
# Forbid starts no run while another is active. Replace would stop the old one.
kubectl -n bakery patch cronjob ovens \
  -p "spec: {suspend: false, concurrencyPolicy: Forbid, successfulJobsHistoryLimit: $keep}"

# task: schedule
# In a schedule, the minute comes first.
kubectl -n bakery create cronjob dough --image=busybox:1.37 --schedule="$minute $hour * * *" -- echo knead

# A Job made from the CronJob tests it without waiting for that time.
kubectl -n bakery create job dough-test --from=cronjob/dough
kubectl -n bakery wait job/dough-test --for=condition=Complete --timeout=120s

# task: retry
# The first retry comes after a pause, so wait for it.
kubectl -n bakery wait job/orders --for=condition=Complete --timeout=120s

# task: deadline
# Kubernetes stops the Pod, and then records the Job as failed.
kubectl -n bakery wait job/invoices --for=condition=Failed --timeout=120s

# task: overlap
# The resumed CronJob catches up on the run that it missed.
kubectl -n bakery wait cronjob/ovens --for=jsonpath='{.status.lastSuccessfulTime}' --timeout=120s
