# The file is on a volume, which a second container can mount too.
volume=$(kubectl -n $ns get deploy $app -o jsonpath='{.spec.template.spec.volumes[0].name}')
kubectl -n $ns patch deploy $app -p "spec: {template: {spec: {containers: [{
  name: $sidecar, image: 'busybox:1.37',
  command: [tail, -n+1, -F, /var/log/app/$file],
  volumeMounts: [{name: $volume, mountPath: /var/log/app}]}]}}}"
kubectl -n $ns rollout status deploy/$app --timeout=120s
eventually 'kubectl -n $ns logs deploy/$app -c $sidecar | grep boat'
