apiVersion: apps/v1
kind: Deployment
metadata:
  name: tickets
  annotations: {kubernetes.io/change-cause: "fare table {{ fares|int + 1 }}"}
spec:
  replicas: 0
  selector: {matchLabels: {app: tickets}}
  strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
  template:
    metadata: {labels: {app: tickets}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: nginx:1.26
        command:
        - sh
        - -c
        - echo "fare table $FARES" > /usr/share/nginx/html/index.html; exec nginx -g 'daemon off;'
        env: [{name: FARES, value: "{{ fares|int + 1 }}"}]
        readinessProbe: {httpGet: {port: 80}, periodSeconds: 1, timeoutSeconds: 10}
