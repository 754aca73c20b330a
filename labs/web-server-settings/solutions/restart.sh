# Change both settings. At a terminal, you would use kubectl edit.
kubectl -n library get configmap catalogue -o yaml |
  sed -e 's/TLSv1.2 //' -e "/staff/{p;s/staff/$private/}" | kubectl replace -f -

# New Pods read the new configuration.
kubectl -n library rollout restart deploy/catalogue
kubectl -n library rollout status deploy/catalogue --timeout=120s

# Seal it last, because that can't be undone.
kubectl -n library patch configmap catalogue -p '{"immutable": true}'
