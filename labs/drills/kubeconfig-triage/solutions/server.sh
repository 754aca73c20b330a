# The file has another port than the one that works.
grep server: /root/$user.conf /root/.kube/config
sed -i '/server:/s/:[0-9]*$/:6443/' /root/$user.conf
kubectl --kubeconfig /root/$user.conf get pods
