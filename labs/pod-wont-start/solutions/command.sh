# task: diagnose
# The container starts and exits, so there is a log.
eventually "kubectl -n canteen logs menu -c web | grep 'ngnix: not found'"
echo command > /root/cause

# task: repair
# Correct the command, and recreate the Pod.
sed -i 's/ngnix/nginx/' /root/menu.yaml
kubectl replace --force -f /root/menu.yaml
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
