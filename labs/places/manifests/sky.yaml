{%- for name in ['stacker', 'cache', 'gallery', 'catalog'] %}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ name }}}
spec:
  replicas: {{ 2 if name == 'gallery' else 1 }}
  selector: {matchLabels: {app: {{ name }}}}
  template:
    metadata: {labels: {app: {{ name }}}}
    spec:
      nodeSelector: { {{ 'topology.kubernetes.io/zone: summit' if name == 'catalog' else '' }} }
      terminationGracePeriodSeconds: 1
      containers: [{name: {{ name }}, image: "registry.k8s.io/pause:3.10"}]
{%- endfor %}
