# The log names a setting, and the values that it may have.
eventually 'error=$(kubectl -n $ns logs deploy/$app | grep FATAL)'
read -r _ setting _ <<< "$error"
highest=${error##* }

# The container takes its variables from the ConfigMap tuning.
kubectl -n $ns patch configmap tuning -p "data: {$setting: '$highest'}"

# optional: the container would also get the value at its next restart
kubectl -n $ns rollout restart deploy/$app
kubectl -n $ns rollout status deploy/$app --timeout=120s
eventually 'kubectl -n $ns logs deploy/$app | grep started'
