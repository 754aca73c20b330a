# Only one of the two containers is meant.
kubectl -n $ns set resources deploy/$app -c $container \
  --requests=cpu=$cpu,memory=$memory --limits=memory=$limit
kubectl -n $ns rollout status deploy/$app --timeout=120s
