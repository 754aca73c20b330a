apiVersion: v1
kind: Service
metadata: {name: storefront}
spec:
  selector: {app: storefront}
  ports: [{port: 80, targetPort: {{ 80 if front == 'target-port' else 8080 }}}]
---
apiVersion: v1
kind: Service
metadata: {name: orders}
spec:
  selector: {app: {{ 'order' if back == 'selector' else 'orders' }}}
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: v1
kind: Service
metadata: {name: ledger}
spec:
  selector: {app: ledger}
  ports: [{port: 5984, targetPort: 8080}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: ledger}
spec:
  podSelector: {matchLabels: {app: ledger}}
  ingress:
  - from: [{podSelector: {matchLabels: {app: orders}}}]
    ports: [{port: {{ 5984 if back == 'policy' else 8080 }}}]
