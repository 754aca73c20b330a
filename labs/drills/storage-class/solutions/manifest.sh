# There is no spec, and a parameter is always a string.
kubectl apply -f - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: $class}
provisioner: disk.$vendor.example
parameters: {copies: "$copies"}
reclaimPolicy: $policy
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
END
