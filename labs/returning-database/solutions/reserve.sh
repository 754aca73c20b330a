# A released volume remembers its claim.
kubectl get pv
volume=$(kubectl get pv -o jsonpath='{.items[?(@.spec.claimRef.name=="inventory")].metadata.name}')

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

# Start the database, and look at its data.
kubectl apply -f /root/inventory.yaml
kubectl -n museum rollout status deploy/inventory --timeout=120s
kubectl -n museum exec deploy/inventory -- redis-cli get exhibits
