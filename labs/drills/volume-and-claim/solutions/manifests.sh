# The claim names its volume, or it would get the smaller one.
kubectl -n $ns apply -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $name}
spec:
  storageClassName: $class
  accessModes: [$mode]
  capacity: {storage: $size}
  hostPath: {path: /srv/$name}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $name}
spec:
  storageClassName: $class
  accessModes: [$mode]
  resources: {requests: {storage: $request}}
  volumeName: $name
END
kubectl -n $ns wait pvc/$name --for=jsonpath='{.status.phase}'=Bound --timeout=120s
