# Both programs read the same rules.
cd /root
every_kind_of_service
until_ok 'nft list ruleset | grep service-.*default/kubernetes'
kubectl -n kube-system create -f - >/dev/null <<'END'
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: sample}
spec:
  ingress: [{from: [{podSelector: {}}], ports: [{port: dns, protocol: UDP}, {port: 80, endPort: 90}]}]
  egress: [{to: [{ipBlock: {cidr: 0.0.0.0/0, except: [192.0.2.0/25]}}], ports: [{port: 1}, {protocol: SCTP}]}]
END
until_ok 'nft list ruleset | grep 80-90'
pkill -STOP 'kube-proxy|calico-node'

answer() { "$@" 2>&1; echo "exit $?"; }
echo '== differences'
while read -r command; do
  diff <(answer /usr/sbin/nft $command) <(answer nft $command) || echo "in nft $command"
done <<'END'
list ruleset
-a list ruleset ip
list ruleset ip6
-t list table kube-proxy
list tables
list chains
list sets
list maps
list chain ip kube-proxy services
-a list chain kube-proxy nat-output
list set kube-proxy cluster-ips
list map ip kube-proxy service-ips
list table unknown
list chain ip unknown services
list chain ip kube-proxy zzzzzz
list set ip kube-proxy zzzzzz
flush table ip unknown
delete table unknown
delete chain ip kube-proxy services
END
# removes PATTERN COMMAND...
removes() {
  /usr/sbin/nft list ruleset | grep -q "$1" && nft "${@:2}" && ! /usr/sbin/nft list ruleset | grep "$1" || echo "in nft ${*:2}"
}
removes 'vmap @service-ips' flush chain kube-proxy services
removes ': goto service-' flush map kube-proxy service-ips
removes 'map service-ips' delete map kube-proxy service-ips
removes 'chain nat-output' delete chain kube-proxy nat-output
removes 'dnat to' flush table kube-proxy
removes 'table ip kube-proxy' delete table ip kube-proxy
echo none
echo '== end'
