# task: explore
# The definitions show the API group, and their schemas describe every field.
kubectl get crd
kubectl api-resources --api-group=cert-manager.io
kubectl explain certificate.spec
echo ClusterIssuer >/root/kind
echo renewBefore >/root/field

# task: create
# clinic-ca is a ClusterIssuer, so the reference needs a kind. Durations are in hours.
kubectl get issuers,clusterissuers -A
kubectl apply -f - <<END
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: $host, namespace: clinic}
spec:
  secretName: $host-tls
  dnsNames: [$host.clinic.example]
  duration: $((days * 24))h
  issuerRef: {kind: ClusterIssuer, name: clinic-ca}
END
kubectl -n clinic wait certificate/$host --for=condition=Ready --timeout=120s

# task: repair
# The Certificate waits for its Issuer, and the Issuer names a Secret that doesn't exist.
kubectl -n pharmacy describe certificate orders
kubectl -n pharmacy describe issuer pharmacy-ca

# The CA's own Certificate says where its key is.
secret=$(kubectl -n pharmacy get certificate pharmacy-root -o jsonpath='{.spec.secretName}')
kubectl -n pharmacy patch issuer pharmacy-ca --type=merge -p "spec: {ca: {secretName: $secret}}"
kubectl -n pharmacy wait certificate/orders --for=condition=Ready --timeout=120s
