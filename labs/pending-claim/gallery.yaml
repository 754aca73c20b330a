apiVersion: v1
kind: Namespace
metadata: {name: {{ space }} }
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: shelf}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: photos
  labels: {content: {{ 'photo' if fault == 'selector' else 'photos' }} }
spec:
  storageClassName: {{ 'shelves' if fault == 'class' else 'shelf' }}
  capacity: {storage: {{ '2G' if fault == 'size' else '2Gi' }} }
  accessModes: [ReadWriteOnce, {{ 'ReadOnlyMany' if fault == 'mode' else 'ReadWriteMany' }}]
  persistentVolumeReclaimPolicy: Retain
  local: {path: /srv/photos}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions:
        - {key: kubernetes.io/hostname, operator: In, values: [{{ 'node1' if fault == 'node' else 'node01' }}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: gallery, namespace: {{ space }} }
spec:
  storageClassName: shelf
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 2Gi} }
  selector: {matchLabels: {content: photos} }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: gallery, namespace: {{ space }} }
spec:
  replicas: 2
  selector: {matchLabels: {app: gallery} }
  template:
    metadata: {labels: {app: gallery} }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: gallery
        image: busybox:1.37
        command: [sleep, infinity]
        volumeMounts: [{name: photos, mountPath: /photos}]
      volumes: [{name: photos, persistentVolumeClaim: {claimName: gallery} }]
