# The columns are the name, the API version, whether it has a namespace, and the kind.
read -r plural version _ kind < <(kubectl api-resources --api-group=garden.example --no-headers)

# The descriptions say which field is the length of a watering.
eventually 'kubectl explain $plural.spec'
length=$(kubectl explain $plural.spec | grep -B1 'watering lasts' | awk 'NR == 1 { print $1 }')

kubectl -n $ns apply -f - <<END
apiVersion: $version
kind: $kind
metadata: {name: $name}
spec: {days: [$day], $length: $minutes}
END
