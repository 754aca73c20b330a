{%- for claim in ['drawings', 'letters', 'samples'] %}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ claim }}
  labels: {legal-hold: "{{ 'true' if claim == held else 'false' }}"}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
{%- endfor %}
apiVersion: apps/v1
kind: Deployment
metadata: {name: files}
spec:
  selector: {matchLabels: {app: files}}
  template:
    metadata: {labels: {app: files}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes:
      - {name: drawings, persistentVolumeClaim: {claimName: drawings}}
      - {name: letters, persistentVolumeClaim: {claimName: letters}}
      - {name: samples, persistentVolumeClaim: {claimName: samples}}
      containers:
      - name: files
        image: busybox:1.37
        command: [sleep, infinity]
        volumeMounts:
        - {name: drawings, mountPath: /drawings}
        - {name: letters, mountPath: /letters}
        - {name: samples, mountPath: /samples}
