kubectl -n automation create serviceaccount $account
kubectl create clusterrole $role --verb=get,list,patch --resource=deployments,$kind

# Both subjects are the same account, so either would do.
for namespace in $first $second; do
  kubectl -n $namespace create rolebinding $account --clusterrole=$role \
    --serviceaccount=automation:$account --user=system:serviceaccount:automation:$account
done
