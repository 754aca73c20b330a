# Metrics take a few seconds to appear after Pods have started.
eventually 'kubectl -n sky top pods --no-headers | wc -l | grep -x 6'

# Starting takes CPU time too. The numbers have settled when only one Pod is still busy.
eventually 'kubectl -n sky top pods --no-headers | grep -c " [01]m " | grep -x 5'

# task: cpu
# The first line is the Pod that uses the most, whatever it requests.
kubectl -n sky top pods -l tier=batch --sort-by=cpu
kubectl -n sky top pods -l tier=batch --sort-by=cpu --no-headers |
  awk 'NR == 1 { print $1 }' > /root/cpu.txt

# task: memory, limit
# Show each container on its own line. The columns are Pod, container, CPU and memory.
kubectl -n sky top pods --containers --sort-by=memory
read -r pod container _ memory < <(kubectl -n sky top pods --containers --no-headers | sort -k4 -rn)

# A Deployment's Pods begin with its name.
deployment=${pod%%-*}

# task: memory
echo $deployment > /root/deployment.txt
echo $container > /root/container.txt

# task: limit
# Leave room above what it uses: at its limit, it would be killed.
used=${memory%Mi}
kubectl -n sky set resources deploy/$deployment -c $container --limits=memory=$((used * 3 / 2))Mi
kubectl -n sky rollout status deploy/$deployment --timeout=120s
