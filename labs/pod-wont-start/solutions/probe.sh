# Both containers run, but one isn't ready.
for attempt in $(seq 240); do
  kubectl -n canteen describe pod menu | grep 'probe failed' && echo probe > /root/cause && break
  sleep 0.5
done

# Probe the port that nginx listens on, and recreate the Pod.
sed -i 's/8080/80/' /root/menu.yaml
kubectl replace --force -f /root/menu.yaml
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
