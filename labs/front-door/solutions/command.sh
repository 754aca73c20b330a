# All tests go to the ingress controller's address.
address=$(kubectl -n ingress-nginx get service ingress-nginx-controller -o jsonpath='{..ingress[0].ip}')

# task: routes
# An Ingress needs a class, and the ports of the Services. That of `tickets` is $port.
kubectl get ingressclasses
kubectl -n museum get services
tickets=$(kubectl -n museum get service tickets -o jsonpath='{.spec.ports[0].port}')

# A trailing * makes the path a prefix. The longest prefix wins.
kubectl -n museum create ingress museum --class=nginx \
  --rule="$site/*=gallery:80" \
  --rule="$site/$prefix*=tickets:$tickets" \
  --rule="tickets.$site/*=tickets:$tickets"

# The controller needs a moment to load the rules.
eventually 'curl -fsSk --resolve $site:443:$address https://$site/$prefix'

# task: tls
# Compare the certificates' names. One is for staging, so take the other, $right.crt.
cd /root/certs
openssl x509 -in a.crt -noout -ext subjectAltName
openssl x509 -in b.crt -noout -ext subjectAltName
openssl x509 -in a.crt -noout -subject | grep -q staging && pair=b || pair=a

# The Secret must be in the Ingress's namespace.
kubectl -n museum create secret tls museum --cert=$pair.crt --key=$pair.key

# List both hosts with it. This controller then redirects plain HTTP by itself.
kubectl -n museum patch ingress museum \
  -p "spec: {tls: [{secretName: museum, hosts: [$site, tickets.$site]}]}"

# Test without -k, which would hide a wrong certificate.
eventually 'curl -fsS --cacert $pair.crt --resolve $site:443:$address https://$site/'
