# task: claim
# A released volume remembers its claim: find museum/inventory in the column CLAIM.
kubectl get pv
volume=$(kubectl get pv | grep museum/inventory | cut -d ' ' -f 1)

# Without the old UID, the volume is reserved for the next claim of that name.
kubectl patch pv "$volume" -p 'spec: {claimRef: {uid: null}}'
kubectl wait pv "$volume" --for=jsonpath='{.status.phase}'=Available --timeout=120s
kubectl -n museum apply -f - <<END
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: inventory
spec:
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
