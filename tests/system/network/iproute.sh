# Prints commands with their answers. $1 is the side, and $2 is kubedrill.
exec 2>&1
PATH=$PATH:/usr/sbin:/sbin
side=$1 kubedrill=$2

# Without a PATH, ours can't hand a command over to iproute2.
tool() { if [ "$side" = ours ]; then PATH=/nowhere "$kubedrill" "$@"; else "$@"; fi; }
each() {
  local name=$1 line
  shift
  for line; do
    echo "\$ $name $line"
    tool "$name" $line || echo "exit status $?"
  done
}
await() {
  for _ in {1..600}; do
    if "${@:2}" | grep -q "$1"; then return; fi
    sleep 0.05
  done
  echo "timed out: $*"
  exit 1
}

each ip 'link set lo up' 'link add eth0 type veth peer name eth1' \
  'link add name cni0 address 02:00:00:00:00:03 type bridge' \
  'link set dev eth0 address 02:00:00:00:00:01 mtu 1200 txqueuelen 0' \
  'l s eth1 address 02:00:00:00:00:02 mtu 1200 name veth1' 'link set veth1 master cni0' \
  link '-br link' '-o link show type veth' 'link ls master cni0' 'link show up' \
  'link set veth1 nomaster' 'link del cni0' 'link set eth0 up' 'link set veth1 up' \
  'link show none' 'link set none up' 'link set up' 'link set eth0 mtu' 'link set eth0 mtu x' \
  'link add eth0 type bridge'
# The MTU is too small for IPv6, whose automatic addresses would appear some time later.
await 'state UP' ip link show eth0
await 'state UP' ip link show veth1

each ip 'addr add 192.0.2.1/24 brd + dev eth0' 'a a 192.0.2.2/24 dev eth0 label eth0:1' \
  'addr add 127.0.0.2/32 dev lo' a '-4 a' '-6 a' '-br a' '-o -4 addr show dev eth0' '--brief -4 a s up' \
  'addr show scope global' 'addr show to 192.0.2.2' 'addr del 127.0.0.2/32 dev lo' 'a s lo' \
  'addr add 192.0.2.300/24 dev eth0' 'addr add 192.0.2.3/33 dev eth0' 'addr add 192.0.2.3' 'a s none' 'a flush'

each ip 'route get 203.0.113.1' 'route add default via 192.0.2.9 metric 5' 'route add 198.51.100.7 dev veth1' \
  'route add blackhole 198.51.100.0/24 proto bird' 'route add 203.0.113/25 via 203.0.113.200' \
  'route add 203.0.113/25 via 203.0.113.200 dev eth0 onlink src 192.0.2.2' 'route add default dev eth0 table 7' \
  'route add 198.51.100.7 dev veth1' r 'r s default' 'route show dev eth0' 'route list proto kernel' \
  'route show 198.51.100.0/24' 'route show type blackhole' 'route show table 7' '-4 route show table all' \
  'route get 1' 'r g 127.0.0.1' '-o route get 192.0.2.255' 'route get 198.51.100.1' 'route get' \
  'route replace 198.51.100.7 via 192.0.2.8' 'route del default' 'route del default' 'route del 198.51.100.0/24' route

each ip 'neigh add 192.0.2.7 lladdr 02:00:00:00:00:07 dev eth0' n 'neigh show dev eth0' 'n s 192.0.2.8' \
  'neigh flush all' n 'neigh replace 192.0.2.7 lladdr 02:00:00:00:00:08 dev eth0 nud stale' n \
  'neigh flush dev eth0' 'n s nud stale' 'neigh del 192.0.2.7' 'addr flush dev eth0' '-br a'

"$kubedrill" busybox httpd -f -p 127.0.0.1:80 >/dev/null 2>&1 &
trap "kill $!" EXIT
await LISTEN ss -ltn
exec 5<>/dev/udp/127.0.0.1/53 6<>/dev/tcp/127.0.0.1/80
await users ss -tnp sport = :80
# The order of connections is random, so no command lists both ends.
each ss -ltn -tul '--tcp --listening -H' -ltn6 -u -uan4 '-tn dport = :80' '-tan src 127.0.0.1:80' \
  '-tu state established ( dport = :53 or dport = :80 )' '-tn dst 192.0.2.0/24' -xl | sed -E 's/:[0-9]{5}/:PORT#/g'
each ss -tulpn | sed -E 's/(pid|fd)=[0-9]+/\1/g; s/ +$//'
