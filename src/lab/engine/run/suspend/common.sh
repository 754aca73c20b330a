# The start of leave.sh and resume.sh.
saved=/var/lib/kubedrill/break
# Init's own executable, because the student may have replaced `systemctl`.
systemctl() { /proc/1/exe systemctl "$@"; }
# The port and the inode of each TCP socket that listens.
listening_sockets() {
  cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
    while read -r _ address _ state _ _ _ _ _ inode _; do
      [ "$state" != 0A ] || echo "${address##*:} $inode"
    done
}
