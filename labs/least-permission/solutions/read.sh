# Only one proposal has both selectors in one item, names the namespace and uses the Pod's port.
kubectl -n clinic describe service records
grep -A 9 from: /root/proposals/*.yaml
port=$(kubectl -n clinic get deploy records -o jsonpath='{..ports[?(@.name=="api")].containerPort}')
right=$(cd /root/proposals; grep -l "port: $port" *.yaml | xargs grep -l 'name: pharmacy' | xargs grep -L -e '- podSelector' | cut -d. -f1)
kubectl apply -f "/root/proposals/$right.yaml"

# optional: this only waits until it works
for attempt in $(seq 100); do
  kubectl -n pharmacy exec deploy/dispenser -- curl -sSm 2 records.clinic && break
  sleep 0.3
done
