# The context names a user that the file doesn't have.
sed s/$user-old/$user/ /root/$user.conf > /root/fixed.conf
ln -sf fixed.conf /root/$user.conf
kubectl --kubeconfig /root/$user.conf get pods
