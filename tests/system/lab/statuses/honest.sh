kubectl create deploy web --image=registry.k8s.io/pause:3.10
kubectl run one --image=registry.k8s.io/pause:3.10
kubectl create job once --image=busybox:1.37 -- true
kubectl wait deploy/web --for=condition=Available --timeout=300s
kubectl wait pod/one --for=condition=Ready --timeout=300s
kubectl wait job/once --for=condition=Complete --timeout=300s
# The Job has succeeded all the same.
kubectl delete pods -l job-name=once
