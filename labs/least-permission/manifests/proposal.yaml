apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: proposal
  namespace: clinic
spec:
  podSelector:
    matchLabels:
      app: records
  ingress:
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: pharmacy
      podSelector:
        matchLabels:
          app: dispenser
    ports:
    - port: {{ port }}
