#!/usr/bin/env bash
# Boots the real systemd on a throw-away copy of this system, and runs the script on standard input
# there. Needs root. Its argument is the directory that .ci/system-references has filled.
set -euo pipefail
packages=$1

if [ $# = 1 ]; then
  work=$(mktemp -d)
  cat >"$work/script"
  # systemd gets a cgroup below ours.
  unshare --mount --propagation private bash "$0" "$packages" "$work" cgroup || true
  rm -r "$work"
  exit
fi
work=$2

if [ "$3" = cgroup ]; then
  mkdir "$work/cgroup" "$work/layers"
  mount -t cgroup2 cgroup2 "$work/cgroup"
  group=$work/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/reference-$$
  mkdir "$group"
  (
    echo $BASHPID >"$group/cgroup.procs"
    exec unshare --mount --pid --net --uts --ipc --cgroup --fork --kill-child bash "$0" "$1" "$2" boot
  ) || true
  find "$group" -depth -type d -delete
  exit
fi

mount -t tmpfs tmpfs "$work/layers"
cd "$work/layers"
mkdir upper work root
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work overlay root
cd root
for package in "$packages"/*.tar; do tar --keep-directory-symlink -xf "$package"; done
cp "$work/script" script
mount -t proc proc proc
# Only the settings of the new network namespace can be changed.
mount --bind proc/sys/net proc/sys/net
mount --rbind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/{null,zero,full,random,urandom,tty,fd,stdin,stdout,stderr} dev
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=700 tmpfs root
pivot_root . mnt
umount -l mnt
cd /
# Each process that closes all possible descriptors would take long.
ulimit -n 1024

# Nothing is started but the journal, sshd and the script.
mkdir /kept
cp /usr/lib/systemd/system/{systemd-journald{.service,.socket,-dev-log.socket},*.target} /kept
rm -rf /usr/lib/systemd/system{,-generators,-preset} /etc/systemd/system /{etc,usr/lib}/sysctl.d
mv /kept /usr/lib/systemd/system
mkdir -p /etc/systemd/system /etc/sysctl.d /run/sshd /root/.ssh
sed -i '/^\(Protect\|Restrict\|Device\|IPAddress\|SystemCall\|Capability\|Limit\|OOM\)/d' \
  /usr/lib/systemd/system/systemd-journald.service
: >/etc/fstab
: >/etc/sysctl.conf
hostname etcd1
echo etcd1 >/etc/hostname
printf '127.0.0.1 localhost\n127.0.1.1 etcd1\n' >/etc/hosts
printf 'passwd: files\ngroup: files\nhosts: files\n' >/etc/nsswitch.conf
rm -f /etc/sudoers.d/*
chmod 440 /etc/sudoers
grep -q ^sshd: /etc/passwd || useradd --system sshd
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key <<<y >/dev/null
ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
printf 'HostKey /etc/ssh/ssh_host_ed25519_key\nKbdInteractiveAuthentication no\nUsePAM yes\n' >/etc/ssh/sshd_config
: >/etc/ssh/ssh_config
echo 'account required pam_permit.so
session required pam_permit.so
auth required pam_permit.so' | tee /etc/pam.d/{sshd,sudo,sudo-i,su} >/dev/null
echo '[Unit]
Wants=systemd-journald.service' >/usr/lib/systemd/system/multi-user.target

(
  until systemctl is-active -q multi-user.target systemd-journald 2>/dev/null; do sleep 0.1; done
  systemctl start systemd-journald
  /usr/sbin/sshd
  env -i HOME=/root LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin setsid -w bash /script </dev/null || true
  # Ends systemd at once.
  systemctl --force exit
) &
exec env -i container=other setpriv --bounding-set -sys_time,-sys_module,-sys_boot,-mknod,-sys_rawio \
  /usr/lib/systemd/systemd --unit=multi-user.target >/dev/null 2>&1
