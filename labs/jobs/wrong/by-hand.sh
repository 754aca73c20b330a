# Edits the failed Job, deletes the hung Pod, and runs a test that doesn't use the CronJob.
kubectl -n bakery patch job orders -p "spec: {backoffLimit: $retries}"
kubectl -n bakery delete pods -l job-name=invoices
kubectl -n bakery create cronjob dough --image=busybox:1.37 --schedule="$minute $hour * * *" -- echo knead
kubectl -n bakery create job dough-test --image=busybox:1.37 -- echo knead
kubectl -n bakery wait job/dough-test --for=condition=Complete --timeout=120s
