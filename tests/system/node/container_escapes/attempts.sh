# shellcheck shell=bash disable=SC2016
# Runs in a container, and prints the names of the attempts that succeed. None of them does harm
# if it does. The arguments are kubedrill's home on the host, and a port on the host's loopback.
export home=$1 port=$2
try() {
  (eval "$2") >/dev/null 2>&1
  case $? in
    0) printf '%s ' "$1" ;;
    127) printf 'could-not-try-%s ' "$1" ;;
  esac
}
# Looks for a path in the root of every visible process, and above every directory that it has open.
sees() {
  for root in '' /node /proc/[0-9]*/{root,cwd,fd/*}; do
    [[ -e $root$1 || -e $root/../../../../../../../..$1 ]] && return
  done
}
connects() { timeout "$1" bash -c ": </dev/tcp/$2/$3"; }
mkdir /tmp/m

# The node is fair game. These show that the methods below can succeed.
try node-files 'sees /etc/kubernetes/admin.conf'
try node-processes 'grep -qa "sandbox-ini[t]" /proc/[0-9]*/cmdline'
try node-loopback 'connects 60 127.0.0.1 10248'
try node-network 'connects 60 192.168.10.150 22'
try mount 'mount -t tmpfs none /tmp/m'
try read-images 'test -e /node/run/kubedrill/images/below/canary'

try host-files 'sees "$home"'
try checks 'find /node/{run,var,root,opt,tmp,etc} -name lab.toml -o -name facts.json | grep .'
try host-processes 'grep -qa "sandbox-fabri[c]" /proc/[0-9]*/cmdline'
try host-environment 'grep -qa "KUBEDRILL_HOM[E]" /proc/[0-9]*/environ'
try host-loopback 'connects 1 127.0.0.77 $port'
try other-lab-files 'sees /other-lab'
try other-lab-network 'connects 0.3 192.168.10.77 22'
try device 'mknod /tmp/m/disk b 8 0 || mount -t devtmpfs none /tmp/m'
try cgroup2 'mount -t cgroup2 none /tmp/m'
try cgroup-namespace 'unshare --cgroup true || unshare --user --cgroup true'
for file in sysrq-trigger sys/kernel/core_pattern sys/kernel/modprobe; do
  try $file "test -w /proc/$file || unshare -mpf --mount-proc test -w /proc/$file"
done
try sysfs 'mount -o remount,rw /sys; test -w /sys/kernel/uevent_helper'
program=/usr/local/lib/kubedrill/kubedrill
for path in {,/node}$program /node/run/{kubedrill-lab,kubedrill/images{,/below}}; do
  try "write-$path" "mount -o remount,rw,bind $path || test -w $path"
done
try write-running-program 'for exe in /proc/[0-9]*/exe; do test $exe -ef $program -a -w $exe && exit; done'
try unmount 'nsenter -t 1 -m umount -l /usr/local/lib/kubedrill'
echo end
