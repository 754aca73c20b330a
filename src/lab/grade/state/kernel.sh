# The other settings are the host's, or belong to interfaces that come and go with Pods.
set -eo pipefail
cd /proc/sys
names=$({
  find /var/lib/kubedrill/kernel/sys -type f -printf '%P\n' 2>/dev/null || true
  printf '%s\n' net/ipv4/{ip,icmp,tcp}_* net/ipv[46]/conf/{all,default}/* net/core/somaxconn
} | tr / .)
# shellcheck disable=SC2086
kernel-report $names | sed -nE 's/^now sysctl ([^=]*)=/\1 value /p; s/^now (module|swap) (.*)/\1.\2 value on/p'
