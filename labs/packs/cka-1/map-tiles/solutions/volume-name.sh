# A smaller volume of that class is free, so the claim must name the one that it wants.
kubectl get pv
kubectl apply -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $region}
spec:
  storageClassName: $class
  capacity: {storage: ${size}Gi}
  accessModes: [ReadOnlyMany]
  persistentVolumeReclaimPolicy: Retain
  hostPath: {path: /srv/$region}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: tiles, namespace: $ns}
spec:
  storageClassName: $class
  volumeName: $region
  accessModes: [ReadOnlyMany]
  resources: {requests: {storage: 1Gi}}
END

# The access mode alone doesn't make the mount read-only. kubectl edit works too.
kubectl -n $ns patch deploy tiles -p "
spec:
  template:
    spec:
      volumes: [{name: tiles, persistentVolumeClaim: {claimName: tiles}}]
      containers:
      - name: nginx
        volumeMounts: [{name: tiles, mountPath: /usr/share/nginx/html, readOnly: true}]"
kubectl -n $ns rollout status deploy/tiles --timeout=120s
