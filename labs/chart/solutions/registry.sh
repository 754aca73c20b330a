# A chart in an OCI registry needs no `helm repo add`.
nginx=oci://registry-1.docker.io/bitnamicharts/nginx

# task: install
# Values in a file can be kept and used again.
cat > front.yaml <<END
replicaCount: 2
service: {type: LoadBalancer, nodePorts: {http: $node_port}}
END
kubectl create namespace front
helm upgrade --install $site $nginx --version $version -n front -f front.yaml
kubectl -n front rollout status deploy/$site-nginx --timeout=120s

# task: upgrade
# Pass the old values again. --set takes precedence over the file.
helm get values shop -n sales -o yaml > shop.yaml
helm upgrade shop $nginx -n sales -f shop.yaml --set replicaCount=3 --wait

# task: roll-back
# optional: one revision back is not far enough, but does no harm
helm rollback menu -n cafe

# Revision 2 is the last one without the wrong tag.
helm rollback menu 2 -n cafe --wait

# task: render
# Download the chart, and render it without its CRDs.
helm pull oci://ghcr.io/argoproj/argo-helm/argo-workflows --version $flow_version
helm template $flow argo-workflows-$flow_version.tgz -n pipelines --set crds.install=false \
  > /root/review.yaml
