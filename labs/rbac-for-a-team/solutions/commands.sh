# task: team
# The binding staff lets two groups edit. Remove only the first, which is the team.
kubectl -n $space get rolebindings -o wide
kubectl -n $space patch rolebinding staff --type=json -p '[{"op": "remove", "path": "/subjects/0"}]'

# `kubectl create role` gives each verb on each resource, so different verbs need different Roles.
kubectl -n $space create role read --verb=get,list,watch --resource=pods,deployments
kubectl -n $space create role logs --verb=get --resource=pods/log
kubectl -n $space create role scale --verb=patch --resource=deployments/scale
for role in read logs scale; do
  kubectl -n $space create rolebinding $team-$role --role=$role --group=$team
done

# optional: try it as a member of the group
eventually 'kubectl -n $space scale deploy/portal --replicas=0 --as=anyone --as-group=$team'

# task: nodes
# Nodes are in no namespace, so only a ClusterRoleBinding can grant them.
kubectl create clusterrole node-reader --verb=get,list --resource=nodes
kubectl create clusterrolebinding $team-nodes --clusterrole=node-reader --group=$team

# task: robot
# The Role and its binding go where the ConfigMap is. The subject names its own namespace.
kubectl -n pipeline create serviceaccount $robot
kubectl -n $space create role release --verb=get,patch --resource=configmaps --resource-name=release
kubectl -n $space create rolebinding release --role=release --serviceaccount=pipeline:$robot
