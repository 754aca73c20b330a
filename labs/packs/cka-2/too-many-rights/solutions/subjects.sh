# Three bindings name the account, one of them as a user. All of them serve somebody else too.
kubectl get rolebindings,clusterrolebindings -A -o wide | grep -E "$space(/|:)$account"

# Remove only this subject from each. By hand, use kubectl edit.
kubectl get rolebindings,clusterrolebindings -A --no-headers \
  -o custom-columns='KIND:.kind,NAMESPACE:.metadata.namespace,NAME:.metadata.name,SUBJECTS:.subjects[*].name' |
  grep "[,:]$account\b" | while read -r kind namespace name subjects; do
    line=$(tr , '\n' <<< "$subjects" | grep -n "$account$" | cut -d : -f 1)
    remove="[{\"op\": \"remove\", \"path\": \"/subjects/$((line - 1))\"}]"
    kubectl -n ${namespace/<none>/default} patch $kind $name --type=json -p "$remove"
  done

# The role reader also allows Secrets, so the account needs another one.
kubectl -n $space create role pod-reader --verb=get,list --resource=pods
kubectl -n $space create rolebinding pod-reader --role=pod-reader --serviceaccount=$space:$account
