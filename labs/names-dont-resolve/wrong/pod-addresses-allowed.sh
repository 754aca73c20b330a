# Allows the addresses that the Pods of CoreDNS have today.
for address in $(kubectl -n kube-system get pods -l k8s-app=kube-dns -o jsonpath='{.items[*].status.podIP}'); do
  kubectl -n weather patch networkpolicy collector --type=json \
    -p "[{op: add, path: /spec/egress/-, value: {to: [{ipBlock: {cidr: $address/32}}]}}]"
done
