# Edit the configuration as a file, and put it back.
kubectl -n library get configmap catalogue -o jsonpath='{.data.nginx\.conf}' > nginx.conf
sed -i -e 's/TLSv1.2 //' -e "/staff/a location /$private/ { deny all; }" nginx.conf
kubectl -n library create configmap catalogue --from-file=nginx.conf --dry-run=client -o yaml |
  kubectl replace -f -

# In each Pod, wait for the kubelet to update the file, and then reload nginx.
for pod in $(kubectl -n library get pods -l app=catalogue -o name); do
  kubectl -n library exec "$pod" -- timeout 120 sh -c \
    'until grep -q deny /etc/nginx/nginx.conf; do sleep 0.3; done; nginx -t && nginx -s reload'
done

# Wait until both refuse TLS 1.2.
for address in $(kubectl -n library get pods -l app=catalogue -o jsonpath='{..podIP}'); do
  for attempt in $(seq 100); do curl -sk --tls-max 1.2 "https://$address/" || break; sleep 0.3; done
done

# Seal it last: the kubelet stops updating the files of an immutable ConfigMap.
kubectl -n library patch configmap catalogue -p '{"immutable": true}'
