# search is OOMKilled at the namespace's default limit, and the quota has no room for a higher one.
kubectl -n $space describe pods -l app=search
kubectl -n $space describe quota

# The other two have the same limit. Their Pods begin with their names.
eventually 'kubectl -n $space top pods -l app!=search | grep -cE " ([4-9]|5[0-9])Mi" | grep -x 2'
pod=$(kubectl -n $space top pods -l app!=search --sort-by=memory --no-headers | tail -n 1)
oversized=${pod%%-*}
echo $oversized > /opt/memory/oversized.txt

# Free its share first. The log of search says that its index alone takes about 40 MiB.
kubectl -n $space set resources deploy/$oversized --limits=memory=16Mi
kubectl -n $space rollout status deploy/$oversized --timeout=120s
kubectl -n $space set resources deploy/search --limits=memory=64Mi
kubectl -n $space rollout status deploy/search --timeout=120s
