# Metrics take a few seconds to appear after Pods have started.
eventually 'kubectl top pods -A -l team=$team | grep -E " [2-9][0-9]Mi"'

# With -A, the name is in the second column.
kubectl top pods -A -l team=$team --sort-by=memory --no-headers |
  awk 'NR == 1 { print $2 }' > /root/largest.txt
