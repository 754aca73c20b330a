# kubeadm knows the certificate by the name of its file.
kubeadm certs renew $name
openssl x509 -in /etc/kubernetes/pki/$name.crt -noout -enddate > /root/$file.txt
