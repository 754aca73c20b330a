# crictl sees only the containers of its own node.
kubectl -n $ns get pod $pod -o wide
ssh -n node01 crictl stop $(ssh -n node01 crictl ps -q --name $container)

# The kubelet notices, and starts it again.
eventually 'kubectl -n $ns get pod $pod -o jsonpath="{.status.containerStatuses[*].restartCount}" | grep 1'
kubectl -n $ns wait pod/$pod --for=condition=Ready --timeout=120s
