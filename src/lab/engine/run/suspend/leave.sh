# Notes what runs on this node. At the next boot, init starts the units in `active` instead of the
# enabled ones, and resume.sh does the rest.
rm -rf $saved && mkdir -p $saved && cd $saved || exit
units=$(systemctl list-units --type=service,socket,timer --no-legend --state=active,activating) || exit
names=()
while read -r name _ state _; do
  [ -n "$name" ] || continue
  names+=("$name")
  echo "$name" >>"$state.new" || exit
done <<<"$units"
touch active.new activating.new
mv activating.new activating
mv active.new active
! grep -qsx cut=yes /etc/peer-link.conf || touch cut

# Servers that were started by hand: they listen on a port, and belong to no unit or container.
of_units=" 1 $(systemctl show --property=MainPID "${names[@]}" | tr -cs 0-9 ' ') "
listening=$(listening_sockets)
for process in /proc/[0-9]*; do
  [ $process/ns/mnt -ef /proc/self/ns/mnt ] && read -r stat <$process/stat || continue
  read -r _ _ _ session _ <<<"${stat##*) }"
  [[ $of_units != *" ${process#/proc/} "* ]] || continue
  [[ $session = 0 || $of_units != *" $session "* ]] || continue
  mapfile -d '' words <$process/cmdline
  [ "${words[0]}" != sshd ] || continue
  files=$(readlink $process/fd/*)
  ports=$(while read -r port inode; do [[ $files != *"socket:[$inode]"* ]] || echo "$port"; done <<<"$listening")
  # A server's children may share its sockets.
  [ -n "$ports" ] && ! grep -qsxF "$ports" ports || continue
  echo "$ports" >>ports
  mapfile -d '' variables <$process/environ
  user=$(stat -c %U $process)
  [ "$user" = root ] && as=() || as=(runuser -u "$user" --)
  output() { [ -f $process/fd/$1 ] && readlink $process/fd/$1 || echo /dev/null; }
  {
    printf '(cd %q && exec setsid' "$(readlink $process/cwd)"
    printf ' %q' "${as[@]}" env -i "${variables[@]}" "${words[@]}"
    printf ') </dev/null >>%q 2>>%q &\n' "$(output 1)" "$(output 2)"
  } >>servers
done 2>/dev/null
exit 0
