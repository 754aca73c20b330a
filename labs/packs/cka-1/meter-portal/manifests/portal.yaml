apiVersion: apps/v1
kind: Deployment
metadata: {name: portal}
spec:
  selector: {matchLabels: {app: portal}}
  template:
    metadata: {labels: {app: portal}}
    spec:
      containers:
      - name: web
        image: nginx:1.28
        env: [{name: API_TOKEN, value: "{{ token }}"}]
