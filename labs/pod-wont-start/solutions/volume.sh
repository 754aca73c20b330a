# The Pod is stuck in ContainerCreating, and the events say why.
for attempt in $(seq 240); do
  kubectl -n canteen describe pod menu | grep 'FailedMount' && echo volume > /root/cause && break
  sleep 0.5
done

# Use the ConfigMap that exists, and recreate the Pod.
sed -i 's/meals/dishes/' /root/menu.yaml
kubectl replace --force -f /root/menu.yaml
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
