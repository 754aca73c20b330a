# The events say that the image can't be pulled.
for attempt in $(seq 240); do
  kubectl -n canteen describe pod menu | grep 'Failed to pull' && echo image > /root/cause && break
  sleep 0.5
done

# The image is one of the few fields of a Pod that you can change in place.
kubectl -n canteen set image pod/menu web=nginx:1.27
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
