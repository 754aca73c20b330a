# The number alone would also match sizes.
kubectl -n $ns logs $pod -c $container | grep status=$status > /root/failed.log
