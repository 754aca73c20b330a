# The API server records the class in each Pod's status.
kubectl -n $ns get pods -o custom-columns=NAME:metadata.name,QOS:status.qosClass |
  awk "/$class/"' { print $1 }' > /root/pods.txt
