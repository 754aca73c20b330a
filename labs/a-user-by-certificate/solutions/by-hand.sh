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
# Take the certificate to the key. Relative paths start at the kubeconfig's directory.
scp /root/$user.crt node01:/root/
ssh node01 "cat > /root/$user.conf" <<END
apiVersion: v1
kind: Config
clusters:
- name: lab
  cluster:
    server: https://controlplane:6443
    certificate-authority: /etc/kubernetes/pki/ca.crt
users:
- name: me
  user:
    client-certificate: $user.crt
    client-key: $user.key
contexts:
- name: review
  context: {cluster: lab, user: me, namespace: $space}
current-context: review
END
ssh -n node01 kubectl --kubeconfig=/root/$user.conf get pods
