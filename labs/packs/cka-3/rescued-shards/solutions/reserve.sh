# The manifest has the class, the namespace and the name of the claim template.
wanted=$(awk '/storageClassName/ { print $2 }' /opt/shards/series.yaml)
namespace=$(awk '/namespace/ { print $2 }' /opt/shards/series.yaml)
kubectl apply -f - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: $wanted}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END

# Either claim would take either volume, so reserve each for the claim that is yet to come.
number=0
for node in $zero $(kubectl get nodes -o name | cut -d/ -f2 | grep -vx $zero); do
  kubectl apply -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: shard-$number}
spec:
  storageClassName: $wanted
  capacity: {storage: ${size}Gi}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  local: {path: /mnt/shard}
  claimRef: {namespace: $namespace, name: disk-series-$number}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$node]}]
END
  number=$((number + 1))
done

# The scheduler takes each Pod to its volume.
kubectl apply -f /opt/shards/series.yaml
kubectl -n $namespace rollout status statefulset/series --timeout=180s
