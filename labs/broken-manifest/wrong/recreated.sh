# Takes the empty cluster for the real one, and creates the ConfigMap anew.
kubectl create namespace default
kubectl create configmap $treasure
