# The annotation does what the scheduler would do for a Pod.
{% for name in [claim, 'drafts'] %}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: {{ name }}, annotations: {volume.kubernetes.io/selected-node: controlplane}}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 100Mi}}
{% endfor %}
