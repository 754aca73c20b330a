# optional: deployed now, the claim gets the old class, and keeps it
kubectl apply -f /root/journal.yaml
kubectl -n $space rollout status deploy/journal --timeout=120s

# task: class, default
# Remove the old default, and create the new class with the annotation.
kubectl annotate storageclass local-path storageclass.kubernetes.io/is-default-class-
kubectl apply -f - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: $class
  annotations:
    storageclass.kubernetes.io/is-default-class: "true"
    defaultVolumeType: local
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Retain
allowedTopologies:
- matchLabelExpressions:
  - {key: disks, values: [mirrored]}
END

# task: journal
# Start again. The old class deletes its volume with the claim.
kubectl delete -f /root/journal.yaml --ignore-not-found
eventually 'test -z "$(kubectl get pv -o name)"'
kubectl apply -f /root/journal.yaml
kubectl -n $space rollout status deploy/journal --timeout=120s
kubectl get pv -o jsonpath='{.items[0].spec.local.path}' > /root/directory
