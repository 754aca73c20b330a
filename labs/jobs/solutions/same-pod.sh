# task: retry
# A failed Job stays failed, so replace it. With OnFailure, the kubelet retries in the same Pod.
kubectl -n bakery logs job/orders
sed -i "s/backoffLimit: 0/backoffLimit: $retries/; s/Never/OnFailure/" /root/orders.yaml
kubectl replace --force -f /root/orders.yaml

# task: deadline
# A running Job accepts a deadline.
kubectl -n bakery patch job invoices -p "spec: {activeDeadlineSeconds: $deadline}"

# task: overlap
# Start no run while another is active.
kubectl -n bakery patch cronjob ovens \
  -p "spec: {suspend: false, concurrencyPolicy: Forbid, successfulJobsHistoryLimit: $keep}"

# task: schedule
# In a schedule, the minute comes first.
kubectl -n bakery create cronjob dough --image=docker.io/library/busybox:1.37 \
  --schedule="$minute $hour ? * 0-6" -- /bin/sh -c 'echo knead'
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
