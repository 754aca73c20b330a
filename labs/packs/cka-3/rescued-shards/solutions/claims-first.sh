wanted=$(awk '/storageClassName/ { print $2 }' /opt/shards/series.yaml)
namespace=$(awk '/namespace/ { print $2 }' /opt/shards/series.yaml)
kubectl apply -f - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: $wanted}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END

# The StatefulSet uses claims that already have the right names.
number=0
for operator in In NotIn; do
  kubectl apply -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: shard-$number}
spec:
  storageClassName: $wanted
  capacity: {storage: ${size}Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /mnt/shard}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: $operator, values: [$zero]}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: disk-series-$number, namespace: $namespace}
spec:
  storageClassName: $wanted
  volumeName: shard-$number
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: ${size}Gi}}
END
  number=$((number + 1))
done

kubectl apply -f /opt/shards/series.yaml
kubectl -n $namespace rollout status statefulset/series --timeout=180s
