kubectl -n $ns patch deploy $app -p 'spec: {template: {spec: {containers: [{name: main, command: [sleep, infinity]}]}}}'
kubectl -n $ns rollout status deploy/$app --timeout=120s
