apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: stock, namespace: {{ back }}}
spec:
  podSelector: {}
  ingress:
  - from:
    - namespaceSelector: {matchLabels: {zone: sales}}
      podSelector: {matchLabels: {access: stock}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: checkout, namespace: {{ front }}}
spec:
  selector: {matchLabels: {app: checkout}}
  template:
    metadata: {labels: {app: checkout, access: {{ 'stock' if fault == 'role' else 'stocks' }}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: client, image: "busybox:1.37", command: [sleep, infinity]}]
