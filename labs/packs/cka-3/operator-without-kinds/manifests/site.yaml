apiVersion: cert-manager.io/v1
kind: ClusterIssuer
metadata:
  name: company
spec:
  ca:
    secretName: company-ca
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: site
  namespace: {{ space }}
spec:
  secretName: site-tls
  dnsNames: [{{ space }}.example]
  privateKey: {algorithm: ECDSA}
  issuerRef: {kind: ClusterIssuer, name: company}
