# The Service has its endpoint, but kube-proxy fails. The key in its ConfigMap is kubeconfig.conf.
kubectl -n $space describe service $app
eventually 'kubectl -n kube-system logs daemonset/kube-proxy | grep kubeconfig.yaml'
kubectl -n kube-system get configmap kube-proxy -o yaml | sed s,/kubeconfig.yaml,/kubeconfig.conf, | kubectl replace -f -

# optional: the container would read the new file at its next restart, after the back-off
kubectl -n kube-system delete pods -l k8s-app=kube-proxy
address=$(kubectl -n $space get service $app -o jsonpath='{.spec.clusterIP}')
eventually 'curl -fsS -m 2 $address'
