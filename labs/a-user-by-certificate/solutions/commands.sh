# task: sign
# The subject decides who she will be: CN is the user, and O a group.
openssl req -noout -subject -in /root/$user.csr
kubectl apply -f - <<END
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata:
  name: $user
spec:
  request: $(base64 -w 0 /root/$user.csr)
  signerName: kubernetes.io/kube-apiserver-client
  expirationSeconds: $(($days * 24 * 3600))
  usages: [client auth]
END

# The controller manager signs it once it is approved.
kubectl certificate approve $user
kubectl wait csr/$user --for=jsonpath='{.status.certificate}' --timeout=120s
kubectl get csr $user -o jsonpath='{.status.certificate}' | base64 -d > /root/$user.crt

# task: rights
# Bind the user, not her group.
kubectl -n $space create role review --verb=get,list,watch --resource=pods,services
kubectl -n $space create rolebinding review --role=review --user=$user

# task: kubeconfig
# Take the certificate to the key. With --embed-certs, the kubeconfig needs no other files.
scp /root/$user.crt node01:/root/
ssh node01 <<END
export KUBECONFIG=/root/$user.conf
kubectl config set-cluster lab --server=https://192.168.10.150:6443 \
  --certificate-authority=/etc/kubernetes/pki/ca.crt --embed-certs
kubectl config set-credentials $user --client-certificate=/root/$user.crt \
  --client-key=/root/$user.key --embed-certs
kubectl config set-context $user --cluster=lab --user=$user --namespace=$space
kubectl config use-context $user
kubectl auth whoami
END
