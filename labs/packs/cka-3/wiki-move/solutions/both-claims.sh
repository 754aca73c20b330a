# ReadWriteOnce would allow several Pods on the same node.
kubectl -n $ns apply -f - <<END
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $claim}
spec:
  storageClassName: local-path
  accessModes: [ReadWriteOncePod]
  resources: {requests: {storage: ${size}Gi}}
END

# From now on, the old Pod must go before a new one starts. Mount both claims, and copy everything.
kubectl -n $ns patch deploy wiki -p "
spec:
  strategy: {type: Recreate, rollingUpdate: null}
  template:
    spec:
      volumes: [{name: new, persistentVolumeClaim: {claimName: $claim}}]
      containers: [{name: wiki, volumeMounts: [{name: new, mountPath: /new}]}]"
kubectl -n $ns rollout status deploy/wiki --timeout=180s
kubectl -n $ns exec deploy/wiki -- cp -a /data/. /new/

# Keep only the new claim, at /data. kubectl edit works too.
kubectl -n $ns patch deploy wiki --type=json -p "
- {op: replace, path: /spec/template/spec/volumes, value: [{name: data, persistentVolumeClaim: {claimName: $claim}}]}
- {op: replace, path: /spec/template/spec/containers/0/volumeMounts, value: [{name: data, mountPath: /data}]}"
kubectl -n $ns rollout status deploy/wiki --timeout=180s
kubectl -n $ns delete pvc wiki
