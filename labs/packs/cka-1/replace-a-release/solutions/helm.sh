# Releases belong to namespaces. The first two columns are the name and the namespace.
read -r name namespace _ <<< "$(helm list -A | grep nginx-19.1.0)"
helm uninstall $name -n $namespace

# --set wins over the file.
helm repo add bitnami https://charts.bitnami.com/bitnami
helm install $release bitnami/apache --version 11.3.0 -n $space --create-namespace \
  -f /opt/site/values.yaml --set replicaCount=$replicas
kubectl -n $space rollout status deploy/$release-apache --timeout=120s
