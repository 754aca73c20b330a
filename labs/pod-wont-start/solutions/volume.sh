# task: diagnose
# The Pod is stuck in ContainerCreating, and the events say why.
eventually "kubectl -n canteen describe pod menu | grep 'FailedMount'"
echo volume > /root/cause

# task: repair
# The volume names a ConfigMap `meals`. See which ones exist.
kubectl -n canteen get configmaps

# Use `dishes`. A Pod's volumes can't be changed, so recreate it.
sed -i 's/meals/dishes/' /root/menu.yaml
kubectl replace --force -f /root/menu.yaml
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
