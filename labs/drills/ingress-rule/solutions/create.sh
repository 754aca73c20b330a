# No class is the default, so the Ingress must name one.
kubectl get ingressclasses
port=$(kubectl -n $ns get service $app -o jsonpath='{.spec.ports[0].port}')
kubectl -n $ns create ingress $app --class=nginx --rule="$host/$path*=$app:$port"
eventually 'curl -fsSm 5 -H "Host: $host" controlplane:30080/$path'
