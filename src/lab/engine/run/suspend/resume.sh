# Starts the rest of what leave.sh noted, and waits for it. LACKS_LEADER is `true` if this node's etcd
# member had no leader.
cd $saved 2>/dev/null || exit 0
await() { until "$@" || [ $SECONDS -ge 20 ]; do sleep 0.1; done; }
have_started() {
  local unit
  for unit in $(systemctl list-units --no-legend --state=activating | cut -c3- | cut -d' ' -f1); do
    # Without a leader, etcd never finishes starting.
    [ "$unit" = etcd.service ] && $LACKS_LEADER && [ ! -e cut ] && continue
    ! grep -qxF "$unit" active || return
  done
}
listens() { listening_sockets | grep -q "^$1 "; }

# As when the fault was injected, the line is cut once the member behind it has come up.
[ ! -e cut ] || sed -i 's/^cut=yes$/cut=no/' /etc/peer-link.conf
[ ! -e servers ] || . ./servers
await have_started
[ ! -e cut ] || sed -i 's/^cut=no$/cut=yes/' /etc/peer-link.conf
for port in $(cat ports 2>/dev/null); do await listens "$port"; done
# These come last, so that they don't take a port from what had it.
[ ! -s activating ] || systemctl start --no-block $(<activating)
exit 0
