# The Service has its endpoint, but kube-proxy has no Pod: the values of labels are case-sensitive.
kubectl -n $space describe service $app
kubectl -n kube-system get daemonset kube-proxy
kubectl -n kube-system patch daemonset kube-proxy -p 'spec: {template: {spec: {nodeSelector: {kubernetes.io/os: linux}}}}'
address=$(kubectl -n $space get service $app -o jsonpath='{.spec.clusterIP}')
eventually 'curl -fsS -m 2 $address'
