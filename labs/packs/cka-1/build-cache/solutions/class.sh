# The claim has the name of the class, and the existing class has the provisioner.
wanted=$(kubectl -n $ns get pvc cache -o jsonpath='{.spec.storageClassName}')
kubectl get storageclasses
kubectl apply -f - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: $wanted}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Delete
allowVolumeExpansion: true
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $claim, namespace: $ns}
spec:
  storageClassName: $wanted
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: ${size}Gi}}
END

# The new claim is Pending until a Pod uses it. kubectl edit works too.
kubectl -n $ns patch deploy builder -p "
spec:
  template:
    spec:
      volumes: [{name: $claim, persistentVolumeClaim: {claimName: $claim}}]
      containers:
      - name: builder
        volumeMounts: [{name: $claim, mountPath: /$claim}]"
kubectl -n $ns rollout status deploy/builder --timeout=120s

# An annotation makes a class the default.
kubectl annotate storageclass local-path storageclass.kubernetes.io/is-default-class-
