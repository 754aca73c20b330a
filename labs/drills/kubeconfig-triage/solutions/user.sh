# The context names a user that the file doesn't have.
kubectl --kubeconfig /root/$user.conf config view
kubectl --kubeconfig /root/$user.conf config set-context --current --user=$user
kubectl --kubeconfig /root/$user.conf get pods
