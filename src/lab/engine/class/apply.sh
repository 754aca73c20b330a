# Applies a student's manifest, which is in $file.

# An exported object is complete, so it replaces the lab's: `apply` would keep the fields that the
# student has removed. If it differs in an immutable field, the student has recreated it.
force=false exported=$file.exported
kubedrill import-manifest "$file" "$exported"
if [ -e "$exported" ]; then
  force=true
  # `apply` creates the rest, and reports any errors.
  kubectl replace --save-config -f "$exported" 2>/dev/null
fi

# A Pod may have to wait for the service account of a new namespace, and a custom resource for its
# definition.
deadline=$((SECONDS + 10))
until printed=$(kubectl apply --force=$force --grace-period=1 -f "$file" 2>&1); status=$?; [ $status = 0 ]; do
  case $printed in
    *serviceaccount*'not found'* | *'no matches for kind'*) [ $SECONDS -lt $deadline ] ;;
    *) false ;;
  esac || break
  sleep 0.5
done
printf '%s\n' "$printed"

# Unlike a script, a manifest can't wait for its own workloads.
deadline=$((SECONDS + 30))
columns=KIND:.kind,NAMESPACE:.metadata.namespace,NAME:.metadata.name
kubectl get -f "$file" --ignore-not-found --no-headers -o custom-columns=$columns 2>/dev/null |
  while read -r kind namespace name && [ $SECONDS -lt $deadline ]; do
    object=(-n "$namespace" "$kind/$name" --timeout=$((deadline - SECONDS))s)
    case $kind in
      Deployment | StatefulSet | DaemonSet) kubectl rollout status "${object[@]}" ;;
      Pod) kubectl wait --for=condition=Ready "${object[@]}" ;;
      Job) kubectl wait --for=condition=Complete "${object[@]}" ;;
    esac >/dev/null
  done
rm -f "$file" "$exported"
exit $status
