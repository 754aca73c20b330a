# Metrics take a few seconds to appear after Pods have started.
eventually 'kubectl top pods -A -l plan | grep -cE " ([6-9]|[0-9]{2})Mi" | grep -x 5'

# The columns are namespace, name, CPU and memory.
ranking=$(kubectl top pods -A -l plan=$plan --sort-by=memory --no-headers)
awk '{ print $2 }' <<< "$ranking" > /opt/capacity/ranking.txt
read -r namespace pod _ <<< "$ranking"
kubectl -n $namespace label pod $pod action=$mark
