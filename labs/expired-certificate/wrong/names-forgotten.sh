# The right CA and dates, but no names.
cd /etc/kubernetes/pki/etcd
openssl req -new -key server.key -subj /CN=controlplane -out /root/server.csr
openssl x509 -req -in /root/server.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 365 -out server.crt
