# This kubelet doesn't use the usual directory.
directory=$(ssh -n node01 grep staticPodPath /var/lib/kubelet/config.yaml | cut -d ' ' -f 2)
kubectl -n $ns run $name --image=nginx:$tag --dry-run=client -o yaml |
  ssh node01 "cat > $directory/$name.yaml"

# The mirror Pod has the node's name appended.
eventually 'kubectl -n $ns get pod $name-node01 | grep 1/1'
