# Find the certificate that is not for staging, and the port of `tickets`.
right=$(for name in a b; do openssl x509 -in /root/certs/$name.crt -noout -subject | grep -q staging || echo $name; done)
port=$(kubectl -n museum get service tickets -o jsonpath='{.spec.ports[0].port}')

# Both Ingresses use the same Secret.
kubectl -n museum create secret tls museum --cert="/root/certs/$right.crt" --key="/root/certs/$right.key"
kubectl -n museum apply -f - <<END
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: main}
spec:
  ingressClassName: nginx
  tls: [{hosts: [$site], secretName: museum}]
  rules:
  - host: $site
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: gallery, port: {number: 80}}}}
      - {path: /$prefix, pathType: Prefix, backend: {service: {name: tickets, port: {number: $port}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: tickets}
spec:
  ingressClassName: nginx
  tls: [{hosts: [tickets.$site], secretName: museum}]
  rules:
  - host: tickets.$site
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: tickets, port: {number: $port}}}}
END

# optional: this only waits until it works
for attempt in $(seq 100); do
  curl -fsSm 5 --cacert "/root/certs/$right.crt" --resolve '*:30443:192.168.10.160' "https://tickets.$site:30443" && break
  sleep 0.3
done
