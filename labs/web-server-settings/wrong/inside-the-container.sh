# Tries to edit and protect the file in a container, where it is read-only.
kubectl -n library exec deploy/catalogue -- sh -c \
  'sed -i "s/TLSv1.2 //" /etc/nginx/nginx.conf; chmod 444 /etc/nginx/nginx.conf; nginx -s reload'
