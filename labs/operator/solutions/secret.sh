# task: explore
# kubectl can filter by scope.
kubectl api-resources --api-group=cert-manager.io --namespaced=false -o name >/root/kind
kubectl explain certificate.spec.renewBefore
echo spec.renewBefore >/root/field

# task: create
# Any unit up to hours will do, and any type of key.
kubectl -n clinic create -f - <<END
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: $host}
spec:
  secretName: $host-tls
  commonName: $host.clinic.example
  dnsNames: [$host.clinic.example]
  duration: $((days * 24 * 60))m
  privateKey: {algorithm: ECDSA}
  issuerRef: {group: cert-manager.io, kind: ClusterIssuer, name: clinic-ca}
END
kubectl -n clinic wait certificate/$host --for=condition=Ready --timeout=120s

# task: repair
# The Issuer looks for the Secret pharmacy-root. Nothing has been signed yet, so the operator may as
# well issue the CA again under that name.
kubectl -n pharmacy get issuers,certificates -o wide
kubectl -n pharmacy patch certificate pharmacy-root --type=merge -p 'spec: {secretName: pharmacy-root}'
kubectl -n pharmacy wait certificate/orders --for=condition=Ready --timeout=120s
