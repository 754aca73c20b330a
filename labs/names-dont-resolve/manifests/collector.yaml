apiVersion: apps/v1
kind: Deployment
metadata: {name: collector}
spec:
  selector: {matchLabels: {app: collector}}
  template:
    metadata: {labels: {app: collector}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: collector
        image: curlimages/curl
        command: [sleep, infinity]
      dnsPolicy: {{ 'Default' if fault == 'dns-policy' else 'ClusterFirst' }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: collector}
spec:
  podSelector: {matchLabels: {app: collector}}
  policyTypes: [Egress]
  egress:
  - to: [{podSelector: {matchLabels: {app: {{ store }}}}}]
  - ports: [{port: 53}{% if fault != 'policy' %}, {port: 53, protocol: UDP}{% endif %}]
