apiVersion: v1
kind: Service
metadata: {name: seats}
spec:
  type: NodePort
  externalTrafficPolicy: Local
  selector: {app: seats}
  ports:
  - port: 80
    nodePort: {{ node_port }}
    targetPort: {{ 5678 if fault == 'target' else listen }}
    protocol: {{ 'UDP' if fault == 'protocol' else 'TCP' }}
