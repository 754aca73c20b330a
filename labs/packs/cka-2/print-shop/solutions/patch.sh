# An ephemeral volume gives each Pod its own claim. kubectl edit works too.
kubectl -n $ns patch deploy renderer -p "
spec:
  template:
    spec:
      volumes:
      - name: cache
        emptyDir: {medium: Memory, sizeLimit: ${cache}Mi}
      - name: work
        ephemeral:
          volumeClaimTemplate:
            spec:
              storageClassName: local-path
              accessModes: [ReadWriteOnce]
              resources: {requests: {storage: ${size}Gi}}
      - name: fonts
        hostPath: {path: /srv/$fonts, type: Directory}
      containers:
      - name: renderer
        volumeMounts:
        - {name: cache, mountPath: /cache}
        - {name: work, mountPath: /work}
        - {name: fonts, mountPath: /fonts, readOnly: true}"
kubectl -n $ns rollout status deploy/renderer --timeout=180s
kubectl -n $ns get pvc
