# Without --name, the autoscaler would be named after the Deployment.
kubectl -n $ns autoscale deploy/$app --name=$app-cpu --min=$least --max=$most --cpu=$percent%
