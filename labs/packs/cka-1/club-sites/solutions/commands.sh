# The Service must lead to the port that the container listens on.
target=$(kubectl -n $ns get deploy sites -o jsonpath='{..containerPort}')
kubectl -n $ns expose deploy sites --port=80 --target-port=$target

# No class is the default, so name it. A path that ends in * is a prefix; others are exact.
kubectl get ingressclasses
port=$(kubectl -n $ns get service status -o jsonpath='{.spec.ports[0].port}')
kubectl -n $ns create ingress clubs --class=nginx \
  --rule="*.$domain/*=sites:80" --rule="$domain/$page=status:$port"

# Test both rules.
eventually "curl -fsSm 5 -H 'Host: chess.$domain' controlplane:30080"
eventually "curl -fsSm 5 -H 'Host: $domain' controlplane:30080/$page"
