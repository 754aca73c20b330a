kubectl -n $ns create serviceaccount $account
kubectl -n $ns create role $account --verb=get,$verb --resource=$kind
kubectl -n $ns create rolebinding $account --role=$account --serviceaccount=$ns:$account

# $global belong to no namespace, so they need a ClusterRoleBinding.
kubectl create clusterrole list-$global --verb=list --resource=$global
kubectl create clusterrolebinding list-$global --clusterrole=list-$global --serviceaccount=$ns:$account
