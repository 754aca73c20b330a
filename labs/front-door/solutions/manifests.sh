# task: routes, tls
# Find the certificate that is not for staging, and the port of `tickets`.
cd /root/certs
openssl x509 -in a.crt -noout -subject | grep -q staging && pair=b || pair=a
tickets=$(kubectl -n museum get service tickets -o jsonpath='{.spec.ports[0].port}')

# Both Ingresses use the same Secret.
kubectl -n museum create secret tls museum --cert=$pair.crt --key=$pair.key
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
      - {path: /$prefix, pathType: Prefix, backend: {service: {name: tickets, port: {number: $tickets}}}}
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
      - {path: /, pathType: Prefix, backend: {service: {name: tickets, port: {number: $tickets}}}}
END

# The controller needs a moment to load them. It also has a node port.
eventually 'curl -fsS --cacert $pair.crt --resolve tickets.$site:30443:192.168.10.160 https://tickets.$site:30443'
