# task: team
# Recreate the old binding for the developers alone.
kubectl -n $space delete rolebinding staff
kubectl -n $space create rolebinding staff --clusterrole=edit --group=developers

# A ClusterRole can be reused in other namespaces. A RoleBinding grants it in only one.
kubectl apply -f - <<END
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: support
rules:
- apiGroups: [""]
  resources: [pods, pods/log]
  verbs: [get, list, watch]
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, list, watch]
- apiGroups: [apps]
  resources: [deployments/scale]
  verbs: [get, update, patch]
END
kubectl -n $space create rolebinding support --clusterrole=support --group=$team

# task: nodes
# This needs a role of its own: a ClusterRoleBinding of support would open every namespace.
kubectl create clusterrole node-reader --verb=get,list --resource=nodes
kubectl create clusterrolebinding node-reader --clusterrole=node-reader --group=$team

# task: robot
# To the API server, a ServiceAccount is a user with a long name.
kubectl -n pipeline create serviceaccount $robot
kubectl -n $space create role release --verb=get,patch --resource=configmaps --resource-name=release
kubectl -n $space create rolebinding release --role=release \
  --user=system:serviceaccount:pipeline:$robot
