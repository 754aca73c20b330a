# task: diagnose
# The events say that the image can't be pulled.
eventually "kubectl -n canteen describe pod menu | grep 'Failed to pull'"
echo image > /root/cause

# task: repair
# The tag 1.277 is a typo. The image is one of the few fields of a Pod that you can change in place.
kubectl -n canteen set image pod/menu web=nginx:1.27
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
