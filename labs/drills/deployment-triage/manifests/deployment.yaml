apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ app }}}
spec:
  selector: {matchLabels: {app: {{ app }}}}
  template:
    metadata: {labels: {app: {{ app }}}}
    spec:
      serviceAccountName: {{ app }}-{{ 'runer' if fault == 'account' else 'runner' }}
      containers:
      - name: web
        image: nginx:1.28
        env:
        - name: DB_LOGIN
          valueFrom: {secretKeyRef: {name: database, key: {{ key|upper if fault == 'key' else key }}}}
