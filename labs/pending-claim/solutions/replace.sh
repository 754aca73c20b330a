# task: diagnose
# The events don't say what doesn't fit, so look for each of the claim's demands in the volume.
kubectl -n $space get pvc gallery -o yaml
kubectl get pv photos -o yaml > /root/photos.yaml
{
  grep -q ReadWriteMany /root/photos.yaml || echo a
  grep -q 'storage: 2Gi' /root/photos.yaml || echo b
  grep -q 'storageClassName: shelf' /root/photos.yaml || echo c
  grep -q 'content: photos' /root/photos.yaml || echo d
  grep -q node01 /root/photos.yaml || echo e
} > /root/cause

# task: repair
# Not every field can be edited, so create the volume again. Deleting it leaves the files alone.
kubectl replace --force -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata:
  name: photos
  labels: {content: photos}
spec:
  storageClassName: shelf
  capacity: {storage: 2Gi}
  accessModes: [ReadWriteMany]
  persistentVolumeReclaimPolicy: Retain
  local: {path: /srv/photos}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions:
        - {key: kubernetes.io/hostname, operator: In, values: [node01]}
END
kubectl -n $space rollout status deploy/gallery --timeout=120s
