bitnami="--repo https://charts.bitnami.com/bitnami"
kubectl create namespace front
helm template $site nginx $bitnami --version $version -n front \
  --set replicaCount=2,service.type=NodePort,service.nodePorts.http=$node_port | kubectl apply -f -
kubectl -n sales set image deploy/shop-nginx nginx=nginx:1.29.3
kubectl -n sales scale deploy/shop-nginx --replicas=3
kubectl -n cafe rollout undo deploy/menu-nginx --to-revision=2
helm template $flow argo-workflows --repo https://argoproj.github.io/argo-helm \
  --version $flow_version -n pipelines --set crds.install=false > /root/review.yaml
kubectl -n front rollout status deploy/$site-nginx --timeout=120s
kubectl -n sales rollout status deploy/shop-nginx --timeout=120s
kubectl -n cafe rollout status deploy/menu-nginx --timeout=120s
