# shellcheck shell=bash
truncate -s 1GB www/large
mkfifo input
kubedrill playground large --online --control-planes 0 --etcd 1 <input &>playground.log &
host=$!
exec 3>input
echo 'echo started' >&3
until_ok 'grep -q started playground.log'
kubedrill shell <<<'curl -fsS https://site.example/menu.yaml'
server=$(grep -lzx 'mirror-serve[r]' /proc/[0-9]*/cmdline | cut -d/ -f3)

total_kib() { awk -v field="$1:" '$1 == field { sum += $2 } END { print sum }' "/proc/$host/status" "/proc/$server/status"; }
before_kib=$(total_kib VmRSS)
# The test waits only while there is output.
while sleep 30; do kubedrill downloads list; done &
[ "$(kubedrill shell <<<'curl -fsS https://site.example/large | wc -c')" = 1000000000 ]
growth_kib=$(($(total_kib VmHWM) - before_kib))
echo "With 1 GB, kubedrill and the mirror's server grew by $growth_kib KiB"
kubedrill stop large
((growth_kib <= 32 * 1024))
