# The Pod uses the node's name server, which knows nothing about Services.
kubectl -n weather exec deploy/collector -- cat /etc/resolv.conf
kubectl -n weather patch deploy collector -p 'spec: {template: {spec: {dnsPolicy: ClusterFirst}}}'
kubectl -n weather rollout status deploy/collector --timeout=120s
