# task: choose
# A policy sees the Pod's port, not the Service's. The Service forwards to the port named `api`.
kubectl -n clinic describe service records
api=$(kubectl -n clinic get deploy records -o jsonpath='{..ports[?(@.name=="api")].containerPort}')

# Compare the rules. One opens port 80, and one has no `ports`, which opens them all.
cd /root/proposals
grep -A 9 from: *.yaml

# Of the other three, one admits every namespace with `{}`. In another, a dash before `podSelector`
# makes either selector enough. That leaves $right.yaml.
proposal=$(grep -l "port: $api" *.yaml | xargs grep -L -e '{}' -e '- podSelector')
kubectl apply -f $proposal

# The policy takes effect after a moment.
eventually 'kubectl -n pharmacy exec deploy/dispenser -- curl -sSm 3 records.clinic'
