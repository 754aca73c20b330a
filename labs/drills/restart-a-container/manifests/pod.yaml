apiVersion: v1
kind: Pod
metadata: {name: {{ pod }}}
spec:
  containers: [{name: web, image: "nginx:1.28"}, {name: cache, image: redis}]
