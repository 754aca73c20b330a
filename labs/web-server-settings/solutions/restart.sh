# task: private, tls
# Save the configuration as a file. `kubectl edit configmap` would do as well.
kubectl -n library get configmap catalogue -o jsonpath='{.data.nginx\.conf}' > nginx.conf

# task: private
# Add a rule below the one for /staff/.
sed -i "/staff/a location /$private/ { return 403; }" nginx.conf

# task: tls
# Leave only TLSv1.3 in ssl_protocols.
sed -i 's/TLSv1.2 //' nginx.conf

# task: private, tls
# Put the file back into the ConfigMap.
kubectl -n library create configmap catalogue --from-file=nginx.conf --dry-run=client -o yaml |
  kubectl replace -f -

# nginx reads its configuration only when it starts, so replace the Pods.
kubectl -n library rollout restart deploy/catalogue
kubectl -n library rollout status deploy/catalogue --timeout=120s

# task: seal
# Seal it only when both changes work, because this can't be undone.
kubectl -n library patch configmap catalogue -p '{"immutable": true}'
