# kubectl top only formats the objects of the metrics API, which can be read like any others.

# Metrics take a few seconds to appear after Pods have started.
eventually 'kubectl -n sky top pods --no-headers | wc -l | grep -x 6'

# Starting takes CPU time too. The numbers have settled when only one Pod is still busy.
eventually 'kubectl -n sky top pods --no-headers | grep -c " [01]m " | grep -x 5'

# task: cpu
# CPU usage comes in billionths (n), millionths (u) or thousandths (m) of a core.
kubectl -n sky get podmetrics -l tier=batch --no-headers |
  awk '{ print $2 * ($2 ~ /n$/ ? 1e-9 : $2 ~ /u$/ ? 1e-6 : $2 ~ /m$/ ? 1e-3 : 1), $1 }' |
  sort -gr | awk 'NR == 1 { print $2 }' > /root/cpu.txt

# task: memory, limit
# List each container's memory in bytes, and take the largest.
read -r bytes container deployment < <(
  for app in catalog preview search; do
    kubectl -n sky get podmetrics -l app=$app \
      -o jsonpath="{range .items[0].containers[*]}{.usage.memory} {.name} $app{'\n'}{end}"
  done | numfmt --from=auto | sort -rn)

# task: memory
echo $deployment > /root/deployment.txt
echo $container > /root/container.txt

# task: limit
# Twice its usage is the most that the task allows.
kubectl -n sky patch deploy $deployment -p "spec: {template: {spec: {containers: [
  {name: $container, resources: {limits: {memory: $((bytes * 2))}}}]}}}"
kubectl -n sky rollout status deploy/$deployment --timeout=120s
