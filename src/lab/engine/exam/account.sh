# Prepares a machine for an exam: the account $user, and for its shells and root's the file on
# standard input. $host and $key are empty on base.
set -e
settings=/etc/exam.bashrc
[ ! -e $settings ] || exit 0

if [ -n "$host" ]; then
  # The ids of a lab's tasks may give away what is wrong.
  sed -i '/^TASKS=/d' /etc/profile.d/kubedrill.sh
  install -m 666 /dev/null "$log"
  install -D -m 600 /dev/stdin "/root/.ssh/$key_file" <<<"$key"
fi
line="[ ! -r $settings ] || . $settings"
grep -qxF "$line" /root/.bashrc || echo "$line" >>/root/.bashrc

if [ "$user" != root ]; then
  if ! grep -q "^$user:" /etc/passwd; then
    id=1000
    while grep -q "^[^:]*:[^:]*:$id:" /etc/passwd /etc/group; do id=$((id + 1)); done
    echo "$user:x:$id:" >>/etc/group
    echo "$user:!::" >>/etc/gshadow
    echo "$user:!:19700::::::" >>/etc/shadow
    echo "$user:x:$id:$id::/home/$user:/bin/bash" >>/etc/passwd
  fi
  install -d -m 750 "/home/$user"
  for file in .bashrc .profile .vimrc .kube/config ".ssh/$key_file"; do
    [ ! -f "/root/$file" ] || install -D -m 600 "/root/$file" "/home/$user/$file"
  done
  chown -R "$user:" "/home/$user"
  if [ -n "$host" ]; then
    install -m 440 /dev/stdin "/etc/sudoers.d/$user" <<<"$user ALL=(ALL:ALL) NOPASSWD: ALL"
  fi
fi

# This comes last, so that an interrupted run is repeated.
{ echo "_exam_host=$host _exam_log=$log"; cat; } | install -m 644 /dev/stdin $settings
