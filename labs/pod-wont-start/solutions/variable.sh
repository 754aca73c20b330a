# task: diagnose
# The events name a key that the Secret doesn't have.
eventually "kubectl -n canteen describe pod menu | grep 'find key'"
echo variable > /root/cause

# task: repair
# See which keys the Secret has.
kubectl -n canteen describe secret offers

# Use that key. A Pod's variables can't be changed, so recreate it.
sed -i 's/key: code/key: voucher/' /root/menu.yaml
kubectl replace --force -f /root/menu.yaml
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
