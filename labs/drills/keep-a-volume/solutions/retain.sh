# With the policy Delete, the volume would go with its claim.
volume=$(kubectl -n $ns get pvc $claim -o jsonpath='{.spec.volumeName}')
kubectl patch pv $volume -p 'spec: {persistentVolumeReclaimPolicy: Retain}'
kubectl -n $ns delete pvc $claim

# The volume still refers to the deleted claim.
kubectl patch pv $volume -p 'spec: {claimRef: null}'
kubectl wait pv/$volume --for=jsonpath='{.status.phase}'=Available --timeout=120s
