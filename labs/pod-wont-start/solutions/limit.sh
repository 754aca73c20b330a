# task: diagnose
# The cache keeps restarting, and its last state says why.
eventually "kubectl -n canteen describe pod menu | grep 'OOMKilled'"
echo limit > /root/cause

# task: repair
# Allow more than the 32M that it allocates, and recreate the Pod.
sed -i 's/16Mi/128Mi/' /root/menu.yaml
kubectl replace --force -f /root/menu.yaml
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
