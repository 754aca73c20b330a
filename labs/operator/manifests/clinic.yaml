apiVersion: v1
kind: Namespace
metadata: {name: clinic}
---
apiVersion: v1
kind: Namespace
metadata: {name: pharmacy}
---
apiVersion: cert-manager.io/v1
kind: ClusterIssuer
metadata: {name: bootstrap}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: clinic-root, namespace: cert-manager}
spec:
  secretName: clinic-root
  commonName: Clinic Root CA
  isCA: true
  privateKey: {algorithm: ECDSA}
  issuerRef: {kind: ClusterIssuer, name: bootstrap}
---
apiVersion: cert-manager.io/v1
kind: ClusterIssuer
metadata: {name: clinic-ca}
spec: {ca: {secretName: clinic-root}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: pharmacy-root, namespace: pharmacy}
spec:
  secretName: pharmacy-root-{{ year }}
  commonName: Pharmacy Root CA
  isCA: true
  privateKey: {algorithm: ECDSA}
  issuerRef: {kind: ClusterIssuer, name: bootstrap}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: pharmacy-ca, namespace: pharmacy}
spec: {ca: {secretName: pharmacy-root}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: orders, namespace: pharmacy}
spec:
  secretName: orders-tls
  dnsNames: [orders.pharmacy.example]
  privateKey: {algorithm: ECDSA}
  issuerRef: {name: pharmacy-ca}
