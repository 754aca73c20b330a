# task: class
# The scheduler reads allowedTopologies when it places the first Pod of a claim.
kubectl get storageclass local-path -o yaml
kubectl apply -f - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: $class
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Retain
allowedTopologies:
- matchLabelExpressions:
  - {key: disks, values: [mirrored]}
END

# task: default
# Marking the new class doesn't unmark the old one.
kubectl annotate --overwrite storageclass local-path storageclass.kubernetes.io/is-default-class=false
kubectl annotate storageclass $class storageclass.kubernetes.io/is-default-class=true

# task: journal
# The claim names no class, so it gets the default.
kubectl apply -f /root/journal.yaml
kubectl -n $space rollout status deploy/journal --timeout=120s
volume=$(kubectl -n $space get pvc journal -o jsonpath='{.spec.volumeName}')
kubectl get pv "$volume" -o jsonpath='{.spec.hostPath.path}' > /root/directory
