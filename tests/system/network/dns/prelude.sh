# Functions and objects for the tables. The real programs, if it is their turn, are in /opt/real.
cd /root
export TZ=UTC LC_ALL=C PATH=/opt/real/bin:/opt/real/usr/bin:$PATH
[ -d /opt/real ] && export LD_LIBRARY_PATH=/opt/real/usr/lib/$(uname -m)-linux-gnu
for name in coredns busybox; do ln -s /usr/local/lib/kubedrill/kubedrill /usr/local/bin/$name; done
cp /etc/resolv.conf upstream.conf
api='kubeconfig /etc/kubernetes/admin.conf;startup_timeout 60s'
svc=shop.svc.cluster.local

ask() {
  local row
  while read -r row; do
    printf '\1%s\n' "$row"
    eval "$row" 2>&1 </dev/null || echo "status $?"
  done
  printf '\2'
}

await() {
  local deadline=$((SECONDS + 120))
  until eval "$1" &>/dev/null; do
    [ $SECONDS -lt $deadline ] || { echo "timed out: $1"; cat log; exit 1; }
    sleep 0.02
  done
}

# In the argument of these, a semicolon stands for a line break.
corefile() { echo "${1//;/$'\n'}" >Corefile.new && mv Corefile.new Corefile; }
crash() { echo "${1//;/$'\n'}" >Corefile; timeout 120 coredns -conf Corefile >log; }
plugin() { crash ". {;$1;}"; }
serve() {
  stop
  corefile "$1"
  : >log
  coredns -conf Corefile &>>log &
  server=$!
  await 'grep linux/ log'
}
stop() { [ -z "$server" ] || { kill -9 $server; wait $server; } 2>/dev/null; server=; }
# Prints and empties the log, once it has a line that matches.
logged() { await "grep '$1' log"; grep -v -e ^maxprocs -e 'waiting for Kubernetes' log; : >log; }

# The status, flags and records of a response.
q() {
  local line
  while read -r line; do
    case $line in
    *status:*) line=${line#*status: } && printf '%s ' "${line%%,*}" ;;
    ';; flags:'*) echo "${line#*flags: }" ;;
    [^\;]*) echo "$line" ;;
    esac
  done < <(dig @127.0.0.1 +timeout=30 "$@")
}
page() { printf 'GET %s HTTP/1.0\r\n\r\n' "$2" | nc 127.0.0.1 "$1" | sed 's/\r//; 2,/^$/d'; }
# listening PROTOCOL PORT
listening() { await "grep ':$(printf %04X "$2") 00000000:0000' /proc/net/$1"; }

service() { printf -- '---\n{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {%s}}\n' "$@"; }
external() { service "$1" "type: ExternalName, externalName: $2"; }
slice() {
  echo "---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [$2], endpoints: [$3],
 metadata: {name: $1, labels: {kubernetes.io/service-name: $1}}}"
}
ports='{name: http, port: 80}, {name: stats, port: 90, protocol: UDP}'
kubectl create namespace shop >/dev/null
{
  service web "clusterIP: 10.96.0.80, ports: [$ports]"
  slice web "$ports" '{addresses: [10.1.0.1]}'
  service idle 'clusterIP: 10.96.0.81, ports: [{port: 80}]'
  service db "clusterIP: None, ports: [$ports]"
  slice db "$ports" '{addresses: [10.1.0.2], hostname: db-0},
    {addresses: [10.1.0.3], targetRef: {kind: Pod, name: db-x}},
    {addresses: [10.1.0.4], hostname: db-2, conditions: {ready: false}}'
  service empty 'clusterIP: None'
  service portless 'clusterIP: None'
  slice portless '' '{addresses: [10.1.0.5]}'
  service big 'clusterIP: None'
  slice big '' "$(printf '{addresses: [10.1.1.%s]},' {1..40})"
  external outside example.com
  external inside web.$svc
  external twice inside.$svc
  external dangling none.$svc
  external lost none.example.com
  external circle circle.$svc
} | kubectl create -n shop -f - >/dev/null || exit
