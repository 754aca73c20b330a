# Patches the object $2 in the namespace $1 with $4, which is of the type $3. Without a type,
# deletes it. Then waits until the object $6 in the namespace $5 has the condition $7, if given.
set -e
if [ -z "$3" ]; then
  kubectl delete --namespace="$1" "$2" --timeout=120s
else
  printed=$(kubectl patch --namespace="$1" "$2" --type="$3" --patch="$4")
  case $printed in *'(no change)') echo "the patch doesn't change $2" >&2; exit 1 ;; esac
fi
[ $# -lt 7 ] || kubectl wait --namespace="$5" "$6" --for=condition="$7" --timeout=120s
