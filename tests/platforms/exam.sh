# Proves a mock exam, and fails unless it stays within Linux's default limits. Those on inotify and
# neighbours belong to the whole machine, so this samples the use instead of lowering them.
set -eu
ulimit -Sn 1024
ulimit -Hn 4096
kubedrill verify cka-1 --seed 1 &
proof=$!
declare -A peak
sample() { ((${peak[$1]:-0} > $2)) || peak[$1]=$(($2)); }
while kill -0 $proof 2>/dev/null; do
  sample clusters "$(pgrep -xc kube-apiserver)"
  sample inotify "$(find /proc/[0-9]*/fd -lname anon_inode:inotify 2>/dev/null | wc -l)"
  for table in arp ndisc; do sample $table "0x$(awk 'NR == 2 { print $1 }' /proc/net/stat/${table}_cache)"; done
  sleep 2
done
wait $proof
declare -p peak
# The lower bounds show that the samples saw the exam. Some tasks break their API server.
((peak[clusters] >= 15 && peak[inotify] >= 17 && peak[arp] >= 17))
((peak[inotify] < 128 && peak[arp] < 1024 && peak[ndisc] < 1024))
