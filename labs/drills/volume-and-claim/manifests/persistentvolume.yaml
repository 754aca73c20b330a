apiVersion: v1
kind: PersistentVolume
metadata: {name: spare}
spec:
  storageClassName: {{ class }}
  capacity: {storage: 1Gi}
  accessModes: [{{ mode }}]
  hostPath: {path: /srv/spare}
