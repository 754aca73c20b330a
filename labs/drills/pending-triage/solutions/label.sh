# No node matches the Pod's selector. Labels are case-sensitive.
kubectl -n $ns describe pods | grep Node-Selectors
kubectl get nodes --show-labels
label=$(kubectl -n $ns describe pods | awk '/Node-Selectors/ { print $2 }')
kubectl label node node01 $label --overwrite
kubectl -n $ns rollout status deploy/$app --timeout=120s
