# The Pod is ready, but the API server's connections to port 4443 are refused. Its port is named https.
kubectl describe apiservice v1beta1.metrics.k8s.io
kubectl -n kube-system patch service metrics-server -p 'spec: {ports: [{port: 443, targetPort: https}]}'

# Starting takes CPU time too. The numbers have settled when two containers are idle.
eventually 'kubectl -n $space top pod pipeline --containers | grep -c " [01]m " | grep -x 2'
kubectl -n $space top pod pipeline --containers --no-headers | sort -k3 -rn |
  awk 'NR == 1 { print $2 }' > /opt/usage/container.txt
