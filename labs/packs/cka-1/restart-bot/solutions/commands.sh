kubectl -n automation create serviceaccount $account
kubectl create clusterrole $role --verb=get,list,patch --resource=deployments,$kind

# A RoleBinding limits the ClusterRole to its own namespace.
for namespace in $first $second; do
  kubectl -n $namespace create rolebinding $account --clusterrole=$role --serviceaccount=automation:$account
done
