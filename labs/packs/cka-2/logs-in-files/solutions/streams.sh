# The configuration sends both logs to files. The status is the ninth word of a line.
kubectl -n $space get configmap storefront -o yaml
kubectl -n $space exec deploy/storefront -- cat /logs/requests.log |
  awk -v status=$status '$9 == status { print $1 }' > /opt/storefront/client.txt

# nginx reads its configuration when it starts.
kubectl -n $space get configmap storefront -o yaml |
  sed 's,/logs/requests.log,/dev/stdout,; s,/logs/problems.log,/dev/stderr,' | kubectl replace -f -
kubectl -n $space rollout restart deploy/storefront
kubectl -n $space rollout status deploy/storefront --timeout=120s
