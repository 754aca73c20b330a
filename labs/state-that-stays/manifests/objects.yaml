apiVersion: v1
kind: Service
metadata: {name: league, namespace: chess}
spec: {clusterIP: None, selector: {app: league}, ports: [{port: 6379}]}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: {{ class }} }
provisioner: kubernetes.io/no-provisioner
{%- for disk in range(1, 7) %}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk-{{ disk }} }
spec:
  storageClassName: {{ class }}
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  hostPath: {path: /mnt/disk-{{ disk }}, type: DirectoryOrCreate}
{%- endfor %}
