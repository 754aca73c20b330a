# Applies the manifests on standard input. $1 is the namespace of those that name none, and $2 says
# whether to wait for the workloads among them.
set -e
manifests=$(cat)

# With --namespace, kubectl would refuse manifests that name another one.
config=$(mktemp)
trap 'rm "$config"' EXIT
kubectl config view --raw --flatten >"$config"
export KUBECONFIG=$config
kubectl config set-context --current --namespace="$1" >/dev/null

# With kubectl's own field manager, a learner's partial `apply --server-side` would remove the rest.
apply() { kubectl apply --server-side --field-manager=kubectl-create -f - <<<"$manifests" 2>&1; }
# A Pod may have to wait for the service account of a new namespace, and a custom resource for its
# definition.
temporary='serviceaccount.*not found|no matches for kind'
missing='namespaces "([^"]+)" not found'
deadline=$((SECONDS + 120))
until printed=$(apply); do
  if [[ $printed =~ $missing ]]; then
    kubectl create namespace "${BASH_REMATCH[1]}"
  elif [[ $printed =~ $temporary ]] && [ $SECONDS -lt $deadline ]; then
    sleep 0.2
  else
    echo "$printed"
    exit 1
  fi
done

[ "$2" = true ] || exit 0
columns=KIND:.kind,NAMESPACE:.metadata.namespace,NAME:.metadata.name
objects=$(kubectl get -f - --no-headers -o custom-columns=$columns <<<"$manifests")
# The step's time limit ends these waits.
while read -r kind namespace name; do
  case $kind in
    Deployment | StatefulSet | DaemonSet) kubectl -n "$namespace" rollout status "$kind/$name" ;;
    Pod) kubectl -n "$namespace" wait "pod/$name" --for=condition=Ready --timeout=1h ;;
    Job) kubectl -n "$namespace" wait "job/$name" --for=condition=Complete --timeout=1h ;;
  esac
done <<<"$objects"
