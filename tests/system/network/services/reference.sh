# Runs kube-proxy by hand, in place of the DaemonSet.
cd /root
type kube-proxy >/dev/null 2>&1 || ln -s "$(readlink -f "$(command -v nft)")" /usr/local/bin/kube-proxy
# The recorded errors name its lines.
cat >good.conf <<'END'
apiVersion: kubeproxy.config.k8s.io/v1alpha1
bindAddress: 0.0.0.0
bindAddressHardFail: false
clientConnection:
  acceptContentTypes: ""
  burst: 0
  contentType: ""
  kubeconfig: /etc/kubernetes/admin.conf
  qps: 0
clusterCIDR: 10.244.0.0/16
configSyncPeriod: 0s
conntrack:
  maxPerCore: 0
  min: null
detectLocalMode: ""
enableProfiling: false
healthzBindAddress: ""
hostnameOverride: ""
iptables:
  masqueradeAll: false
  masqueradeBit: null
  minSyncPeriod: 0s
  syncPeriod: 0s
kind: KubeProxyConfiguration
metricsBindAddress: ""
mode: nftables
nftables:
  masqueradeAll: false
  masqueradeBit: null
  minSyncPeriod: 0s
  syncPeriod: 0s
nodePortAddresses: null
oomScoreAdj: null
END
until_ok 'nft list table kube-proxy'
kubectl -n kube-system delete daemonsets,services --all >/dev/null
until_ok '! (: </dev/tcp/127.0.0.1/10256)'
nft flush ruleset

get() ( exec 3<>"/dev/tcp/$1" && printf 'GET %s HTTP/1.0\r\n\r\n' "$2" >&3 && tr -d '\r' <&3 | sed '2,/^$/d' && echo )
kube-proxy --config=good.conf >proxy.log 2>&1 &
every_kind_of_service
echo '== every kind of Service'; nft list table kube-proxy
until_ok 'get 192.168.10.150/31008 / | grep "200 OK"'
echo '== health check port'; get 192.168.10.150/31008 /
echo '== mode'; get 127.0.0.1/10249 /proxyMode

kubectl delete service udp balanced near >/dev/null
{ slice plain '' 2 7; slice empty 'name: web' 1; slice sticky '' 2 3; slice remote ''; service internal 6; } | apply 101
echo '== after changes'; nft list table kube-proxy
kill $!; wait

sed 's/masqueradeAll: false/masqueradeAll: true/; s/masqueradeBit: null/masqueradeBit: 3/' good.conf >other.conf
kube-proxy --config=other.conf >proxy.log 2>&1 &
apply 102 </dev/null
echo '== masqueradeAll'; nft list chain kube-proxy services
kill $!; wait

fails() {
  timeout 120 kube-proxy "$@" 2>&1 | tail -n 1 | sed 's/^E[0-9][^]]*] //; s/ in scheme .*//'
  echo "exit ${PIPESTATUS[0]}"
}
for flag in --config=/var/lib/kube-proxy/configuration.conf --config=/root --config=/dev/null --confg=x argument --v=1; do
  echo "== $flag"; fails "$flag"
done
while read -r edit; do
  sed "$edit" good.conf >bad.conf
  echo "== $edit"; fails --config=bad.conf
done <<'END'
s/admin.conf/missing.conf/
s/^mode: .*/mode: nftable/
s/^mode: .*/mode: 1/
s/^mode/  mode/
s/v1alpha1/v1/
s/^clusterCIDR: .*/clusterCIDR: 10.244.0.0/
s/^bindAddress: .*/bindAddress: any/
s/^nodePortAddresses: .*/nodePortAddresses: [eth0]/; s/^mode: .*/mode: x/
s/^nodePortAddresses: .*/nodePortAddresses: primary/
s/^healthzBindAddress: .*/healthzBindAddress: 0.0.0.0:99999/
s/^metricsBindAddress: .*/metricsBindAddress: localhost:1/
s/masqueradeBit: null/masqueradeBit: 32/
s/syncPeriod: 0s/syncPeriod: soon/
/^nftables/,$s/masqueradeAll: false/masqueradeAll: "no"/
END
