# The chart nginx comes from this repository.
helm repo add bitnami https://charts.bitnami.com/bitnami

# task: install
# The chart's values say what can be set.
helm show values bitnami/nginx --version $version

# Without --version, Helm would take the newest chart.
helm install $site bitnami/nginx --version $version -n front --create-namespace \
  --set replicaCount=2,service.type=NodePort,service.nodePorts.http=$node_port
kubectl -n front rollout status deploy/$site-nginx --timeout=120s

# task: upgrade
# Releases belong to namespaces.
helm list -A

# --set alone would drop the values that the release was installed with.
helm upgrade shop bitnami/nginx -n sales --reuse-values --set replicaCount=3
kubectl -n sales rollout status deploy/shop-nginx --timeout=120s

# task: roll-back
# The new Pod can't pull its image. Revision 3 already has that tag, and revision 2 doesn't.
kubectl -n cafe get pods
helm history menu -n cafe
helm get values menu -n cafe --revision 3

# Without a number, Helm would go back to revision 3.
helm rollback menu 2 -n cafe
kubectl -n cafe rollout status deploy/menu-nginx --timeout=120s

# task: render
# This chart has its CRDs among its templates, so only a value switches them off.
helm repo add argo https://argoproj.github.io/argo-helm
helm template $flow argo/argo-workflows --version $flow_version -n pipelines \
  --set crds.install=false > /root/review.yaml
