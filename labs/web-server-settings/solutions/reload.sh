# task: private, tls
# Save the configuration as a file. `kubectl edit configmap` would do as well.
kubectl -n library get configmap catalogue -o jsonpath='{.data.nginx\.conf}' > nginx.conf

# task: private
# Add a rule below the one for /staff/.
sed -i "/staff/a location /$private/ { deny all; }" nginx.conf

# task: tls
# Leave only TLSv1.3 in ssl_protocols.
sed -i 's/TLSv1.2 //' nginx.conf

# task: private, tls
# Put the file back into the ConfigMap.
kubectl -n library create configmap catalogue --from-file=nginx.conf --dry-run=client -o yaml |
  kubectl replace -f -

# In each Pod, wait for the kubelet to update the file, and then reload nginx.
for pod in $(kubectl -n library get pods -l app=catalogue -o name); do
  eventually "kubectl -n library exec $pod -- grep deny /etc/nginx/nginx.conf"
  kubectl -n library exec "$pod" -- nginx -s reload
done

# Wait until both refuse TLS 1.2.
for address in $(kubectl -n library get pods -l app=catalogue -o jsonpath='{..podIP}'); do
  eventually "! curl -sk --tls-max 1.2 https://$address/"
done

# task: seal
# Seal it last: the kubelet stops updating the files of an immutable ConfigMap.
kubectl -n library patch configmap catalogue -p '{"immutable": true}'
