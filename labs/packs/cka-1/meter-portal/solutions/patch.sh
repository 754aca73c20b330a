# Take the value from the template, and the page from its file.
value=$(kubectl -n $ns get deploy portal -o jsonpath='{..env[0].value}')
kubectl -n $ns create secret generic $secret --from-literal=token=$value
kubectl -n $ns create configmap pages --from-file=/opt/portal/$page.html

# With subPath, the mount is a single file. kubectl edit works too.
kubectl -n $ns patch deploy portal -p "
spec:
  template:
    spec:
      volumes: [{name: pages, configMap: {name: pages}}]
      containers:
      - name: web
        env:
        - {name: API_TOKEN, value: null, valueFrom: {secretKeyRef: {name: $secret, key: token}}}
        volumeMounts:
        - {name: pages, mountPath: /usr/share/nginx/html/$page.html, subPath: $page.html}"
kubectl -n $ns rollout status deploy/portal --timeout=120s
