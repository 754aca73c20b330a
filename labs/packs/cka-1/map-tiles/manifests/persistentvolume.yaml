apiVersion: v1
kind: PersistentVolume
metadata: {name: spare}
spec:
  storageClassName: {{ class }}
  capacity: {storage: 2Gi}
  accessModes: [ReadOnlyMany]
  hostPath: {path: /srv/spare}
