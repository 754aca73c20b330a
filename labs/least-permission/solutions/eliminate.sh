# `describe` spells out what each policy means. Don't do this with real patients' records.
kubectl apply -f /root/proposals
kubectl -n clinic describe networkpolicies
port=$(kubectl -n clinic get deploy records -o jsonpath='{..ports[?(@.name=="api")].containerPort}')
right=$(cd /root/proposals; grep -l "port: $port" *.yaml | xargs grep -l 'name: pharmacy' | xargs grep -L -e '- podSelector' | cut -d. -f1)

# Policies add up, so the others have to go.
for number in $(seq 5 | grep -v "$right"); do kubectl delete -f "/root/proposals/$number.yaml"; done

# optional: this only waits until it works
for attempt in $(seq 100); do
  kubectl -n pharmacy exec deploy/dispenser -- curl -sSm 2 records.clinic && break
  sleep 0.3
done
