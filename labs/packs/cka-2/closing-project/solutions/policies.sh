# Neither the volume to keep nor one of the others has the policy that it needs.
kubectl -n $ns get pvc --show-labels
kubectl get pv
kept=$(kubectl -n $ns get pvc -l legal-hold=true -o jsonpath='{.items[0].spec.volumeName}')
others=$(kubectl get pv -o name | grep -v $kept)
echo $kept > /opt/cleanup/kept

# Set the policies first: afterwards it is too late.
kubectl patch pv $kept -p 'spec: {persistentVolumeReclaimPolicy: Retain}'
kubectl patch $others -p 'spec: {persistentVolumeReclaimPolicy: Delete}'

# The claims go once no Pod uses them. Then the provisioner removes the directories.
kubectl -n $ns delete deploy files
kubectl -n $ns delete pvc --all
kubectl wait --for=delete $others --timeout=120s
