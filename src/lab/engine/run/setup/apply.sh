# Applies the manifests on standard input. A Pod may have to wait for the service account of a new
# namespace, and a custom resource for its definition.
manifests=$(cat)
deadline=$((SECONDS + 60))
until printed=$(kubectl apply --server-side -f - <<<"$manifests" 2>&1); do
  case $printed in
    *serviceaccount*'not found'* | *'no matches for kind'*) [ $SECONDS -lt $deadline ] ;;
    *) false ;;
  esac || { echo "$printed"; exit 1; }
  sleep 0.2
done
