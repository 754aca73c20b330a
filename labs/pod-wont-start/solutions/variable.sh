# task: diagnose
# The events name a key that the Secret doesn't have.
eventually "kubectl -n canteen describe pod menu | grep 'find key'"
echo variable > /root/cause

# task: repair
# Use the key that it does have, and recreate the Pod.
sed -i 's/key: code/key: voucher/' /root/menu.yaml
kubectl replace --force -f /root/menu.yaml
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
