# Find the certificate with the right names.
for file in /root/certs/*.crt; do echo "$file"; openssl x509 -in "$file" -noout -ext subjectAltName; done
right=$(for name in a b; do openssl x509 -in /root/certs/$name.crt -noout -subject | grep -q staging || echo $name; done)
port=$(kubectl -n museum get service tickets -o jsonpath='{.spec.ports[0].port}')
kubectl -n museum create secret tls museum --cert="/root/certs/$right.crt" --key="/root/certs/$right.key"

# A trailing * makes the path a prefix.
kubectl -n museum create ingress museum --class=nginx \
  --rule="$site/*=gallery:80,tls=museum" \
  --rule="$site/$prefix*=tickets:$port" \
  --rule="tickets.$site/*=tickets:$port,tls=museum"

# optional: this only waits until it works
for host in "$site" "tickets.$site"; do
  for attempt in $(seq 100); do curl -fsSkm 5 -H "Host: $host" https://node01:30443 && break; sleep 0.3; done
done
