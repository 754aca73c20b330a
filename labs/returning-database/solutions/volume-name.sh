# task: claim
# A released volume remembers its claim: find museum/inventory in the column CLAIM.
kubectl get pv
volume=$(kubectl get pv | grep museum/inventory | cut -d ' ' -f 1)

# It binds to nothing while it refers to the deleted claim. Its reclaim policy is already Retain.
kubectl patch pv "$volume" -p 'spec: {claimRef: null}'

# Ask for it by name, or the claim might get the empty volume. Class, mode and size must fit.
kubectl -n museum apply -f - <<END
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: inventory
spec:
  volumeName: $volume
  storageClassName: vault
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 2Gi}
END
kubectl -n museum wait pvc/inventory --for=jsonpath='{.status.phase}'=Bound --timeout=120s

# task: data
# The manifest already uses the claim, so Redis finds its old file and loads it.
kubectl apply -f /root/inventory.yaml
kubectl -n museum rollout status deploy/inventory --timeout=120s
kubectl -n museum exec deploy/inventory -- redis-cli get exhibits
