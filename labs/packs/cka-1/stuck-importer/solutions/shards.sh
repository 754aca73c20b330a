# The init container check-shards fails. Its settings come from the ConfigMap settings.
kubectl -n $space describe pods
eventually 'kubectl -n $space logs deploy/importer -c check-shards | grep FATAL > /opt/importer/error.log'

# The line ends with the right value.
wanted=$(awk '{ print $NF }' /opt/importer/error.log)
kubectl -n $space patch configmap settings -p "data: {SHARDS: \"$wanted\"}"

# optional: the container would get the new value at its next restart, after the back-off
kubectl -n $space delete pods -l app=importer
kubectl -n $space rollout status deploy/importer --timeout=120s
