kubectl -n $ns get configmap rates-1 -o yaml |
  sed "s/name: rates-1/name: rates-2/; s/$vehicle: .*/$vehicle: '$rate'/; /resourceVersion:/d; /uid:/d" | kubectl create -f -

# With OnDelete, no Pod is replaced until the partition is in place.
kubectl -n $ns set env statefulset/booth --from=configmap/rates-2
kubectl -n $ns patch statefulset booth -p "
spec:
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: $first}}
  template: {spec: {containers: [{name: booth, envFrom: null}]}}"
kubectl -n $ns rollout status statefulset/booth --timeout=180s
