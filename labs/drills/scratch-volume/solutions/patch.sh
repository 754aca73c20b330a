# Both mounts name the same volume.
kubectl -n $ns patch deploy $app -p "spec: {template: {spec: {
  volumes: [{name: $volume, emptyDir: {medium: Memory, sizeLimit: $size}}],
  containers: [
    {name: writer, volumeMounts: [{name: $volume, mountPath: $path}]},
    {name: web, volumeMounts: [{name: $volume, mountPath: /usr/share/nginx/html, readOnly: true}]}]}}}"
kubectl -n $ns rollout status deploy/$app --timeout=120s
eventually 'kubectl -n $ns exec deploy/$app -c web -- grep notice /usr/share/nginx/html/index.html'
