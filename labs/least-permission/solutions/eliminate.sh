# task: choose
# `describe` spells out what each policy means. Don't do this with real patients' records.
cd /root/proposals
kubectl apply -f .
kubectl -n clinic describe networkpolicies

# Policies add up, so the wrong ones have to go: first those with too many clients.
kubectl delete -f $(grep -l '{}' *.yaml) -f $(grep -l -e '- podSelector' *.yaml)

# Then the one that opens all ports, and the one that names the Service's port instead of the Pod's.
kubectl delete -f $(grep -L ports: *.yaml) -f $(grep -l 'port: 80$' *.yaml)
eventually 'kubectl -n pharmacy exec deploy/dispenser -- curl -sSm 3 records.clinic'
