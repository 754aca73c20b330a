apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: vault}
provisioner: kubernetes.io/no-provisioner
{%- for name in ['a', 'b', 'c', 'd'] %}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: vault-{{ name }} }
spec:
  storageClassName: vault
  capacity: {storage: 2Gi}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  hostPath: {path: /mnt/vault-{{ name }}, type: DirectoryOrCreate}
{%- endfor %}
{%- for name, other in [['a', 'tours'], ['b', 'shop'], ['c', 'donors']] %}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: {{ 'inventory' if name == disk else other }}, namespace: museum}
spec:
  storageClassName: vault
  volumeName: vault-{{ name }}
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 2Gi}}
{%- endfor %}
