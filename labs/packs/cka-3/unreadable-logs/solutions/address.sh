# Connections to port 10250 are refused, because the kubelet listens only on 127.0.0.1.
ssh -n node01 ss -ltn
ssh -n node01 sed -i /^address:/d /var/lib/kubelet/config.yaml

# Next, it would refuse the API server's certificate: clientCAFile isn't this cluster's CA.
ssh -n node01 "sed -i 's/client-ca.crt/ca.crt/' /var/lib/kubelet/config.yaml"
ssh -n node01 systemctl restart kubelet
eventually 'kubectl -n $space logs deploy/settlement | grep rejected'
kubectl -n $space logs deploy/settlement | awk '/rejected/ { print $2 }' > /opt/settlement/transfer.txt
