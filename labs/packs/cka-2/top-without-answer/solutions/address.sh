# The Pod isn't ready. It looks for the node's ExternalIP, but the node has only an InternalIP.
kubectl describe apiservice v1beta1.metrics.k8s.io
eventually 'kubectl -n kube-system logs deploy/metrics-server | grep ExternalIP'
kubectl -n kube-system get deploy metrics-server -o yaml |
  sed 's/types=ExternalIP/types=InternalIP/; /resourceVersion:/d' | kubectl replace -f -

# Starting takes CPU time too. The numbers have settled when two containers are idle.
eventually 'kubectl -n $space top pod pipeline --containers | grep -c " [01]m " | grep -x 2'
kubectl -n $space top pod pipeline --containers --no-headers | sort -k3 -rn |
  awk 'NR == 1 { print $2 }' > /opt/usage/container.txt
