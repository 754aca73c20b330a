# task: diagnose
# The Pod is stuck in ContainerCreating, and the events say why.
eventually "kubectl -n canteen describe pod menu | grep 'FailedMount'"
echo volume > /root/cause

# task: repair
# Use the ConfigMap that exists, and recreate the Pod.
sed -i 's/meals/dishes/' /root/menu.yaml
kubectl replace --force -f /root/menu.yaml
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
