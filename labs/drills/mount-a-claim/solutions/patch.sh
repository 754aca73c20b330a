# A claim that names no class gets the default one.
kubectl -n $ns apply -f - <<END
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $app-data}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: $size}}
END

# The volume is made once the new Pod has a node.
kubectl -n $ns patch deploy $app -p "spec: {template: {spec: {
  volumes: [{name: data, persistentVolumeClaim: {claimName: $app-data}}],
  containers: [{name: nginx, volumeMounts: [{name: data, mountPath: $path}]}]}}}"
kubectl -n $ns rollout status deploy/$app --timeout=120s
