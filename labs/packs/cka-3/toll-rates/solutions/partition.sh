# Copy the ConfigMap, with another name and one other value.
kubectl -n $ns get configmap rates-1 -o yaml |
  sed -e 's/name: rates-1/name: rates-2/' -e "s/$vehicle: .*/$vehicle: '$rate'/" \
    -e '/resourceVersion:/d' -e '/uid:/d' | kubectl create -f -

# Set the partition together with the template, or before it. kubectl edit works too.
kubectl -n $ns patch statefulset booth -p "
spec:
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: $first}}
  template:
    spec:
      containers: [{name: booth, envFrom: [{configMapRef: {name: rates-2}}]}]"
kubectl -n $ns rollout status statefulset/booth --timeout=180s
