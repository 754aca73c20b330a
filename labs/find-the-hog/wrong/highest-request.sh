# Names the Pod that has reserved the most CPU, which is idle.
kubectl -n sky get pods -l tier=batch --sort-by='.spec.containers[0].resources.requests.cpu' \
  --no-headers | awk 'END { print $1 }' > /root/cpu.txt
echo $large > /root/deployment.txt
echo $part > /root/container.txt
# The highest limit that is accepted: the usage can be just under 51Mi.
kubectl -n sky set resources deploy/$large -c $part --limits=memory=102Mi
kubectl -n sky rollout status deploy/$large --timeout=120s
