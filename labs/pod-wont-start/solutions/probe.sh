# task: diagnose
# Both containers run, but one isn't ready.
eventually "kubectl -n canteen describe pod menu | grep 'probe failed'"
echo probe > /root/cause

# task: repair
# Probe the port that nginx listens on, and recreate the Pod.
sed -i 's/8080/80/' /root/menu.yaml
kubectl replace --force -f /root/menu.yaml
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
