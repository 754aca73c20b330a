kubectl -n $ns create service clusterip $domain --clusterip=None

# kubectl made up the selector app=$domain, which the Pods don't have.
kubectl -n $ns get pods --show-labels
kubectl -n $ns set selector service $domain cluster=$app
eventually 'kubectl -n $ns exec $app-0 -- curl -sSIm 5 $app-1.$domain'
eventually 'kubectl -n $ns exec $app-1 -- curl -sSIm 5 $app-0.$domain'
