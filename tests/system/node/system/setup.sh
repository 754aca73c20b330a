# Prepares both sides for root.rows and users.rows.
mkdir -p /srv/work /usr/lib/systemd/system/agent.service.d
cd /srv/work || exit
for entry in ada:2001 bob:2002 eve:2003; do
  echo "${entry%:*}:x:${entry#*:}:${entry#*:}::/srv/work:/bin/bash" >>/etc/passwd
  echo "${entry%:*}:x:${entry#*:}:" >>/etc/group
done

# as USER COMMAND…
as() { setpriv --reuid "$1" --regid "$1" --init-groups "${@:2}"; }
# rules LINE…: replaces the rules for sudo.
rules() { printf '%s\n' "$@" >/etc/sudoers.d/rules; chmod 440 /etc/sudoers.d/rules; }
# unit NAME LINE…
unit() { printf '%s\n' "${@:2}" >"/usr/lib/systemd/system/$1"; }
# reaches UNIT SUBSTATE
reaches() {
  for _ in $(seq 1200); do
    [ "$(systemctl show -P SubState "$1")" = "$2" ] && break
    sleep 0.05
  done
  journalctl --sync
}
# log UNIT: its messages.
log() { journalctl --sync; journalctl -o cat -u "$@"; }

install=('[Install]' WantedBy=multi-user.target)
unit agent.service '[Unit]' 'Description=Node agent' 'Documentation=https://example.com/docs man:agent(8)' \
  '[Service]' Type=exec 'ExecStart=/bin/sleep 1000' Restart=always RestartSec=1h "${install[@]}"
unit agent.service.d/10-flags.conf '[Service]' 'Environment="A=one two" B=2' EnvironmentFile=-/etc/default/agent
unit crash.service '[Unit]' Description=Crashes '[Service]' Type=exec ExecStartPre=/bin/true \
  "ExecStart=/bin/sh -c 'until [ -e /run/crash ]; do sleep 0.05; done; exit 1'" Restart=always RestartSec=1h "${install[@]}"
unit plain.service '[Unit]' Description=Plain '[Service]' 'ExecStart=/bin/sleep 1000' 'ExecReload=/bin/false' \
  'ExecStopPost=/bin/touch /run/stopped' "${install[@]}"
# The pause lets the real journal receive the output before systemd's next message.
unit talk.service '[Unit]' Description=Talks '[Service]' Type=oneshot SyslogIdentifier=talk \
  "ExecStart=/bin/sh -c 'sleep 0.5; echo first; echo \"<3>second\"; echo third; sleep 0.5'"
unit fails.service '[Unit]' Description=Fails '[Service]' Type=oneshot "ExecStart=/bin/sh -c 'exit 3'"
unit lost.service '[Service]' 'ExecStart=/usr/local/bin/lost --flag' "${install[@]}"
unit empty.service '[Service]' Type=simple
unit typo.service '[Service]' Type=oneshot ExecStart=/bin/true Restrt=always
unit needs.service '[Unit]' Requires=fails.service After=fails.service '[Service]' 'ExecStart=/bin/sleep 1000'
unit orphan.service '[Unit]' Requires=absent.service '[Service]' 'ExecStart=/bin/sleep 1000'
unit part.service '[Unit]' Requires=plain.service After=plain.service '[Service]' 'ExecStart=/bin/sleep 1000'
unit maybe.service '[Unit]' Description=Maybe ConditionPathExists=/run/absent '[Service]' 'ExecStart=/bin/sleep 1000' "${install[@]}"
unit show@.service '[Unit]' 'Description=Instance %I' '[Service]' Type=oneshot RemainAfterExit=yes \
  "ExecStart=/bin/sh -c 'echo %n %N %p %i %I %f %j %H %l %h %t %u %U %g %G %S %C %L %E %T %V %y %Y %% >/run/shown'" "${install[@]}"
unit echo.socket '[Unit]' 'Description=Echo socket' PartOf=echo.service '[Socket]' ListenStream=%t/echo.sock \
  SocketMode=0660 '[Install]' WantedBy=sockets.target
unit echo.service '[Unit]' Description=Echo Requires=echo.socket '[Service]' Type=exec 'ExecStart=/bin/sleep 1000' \
  "${install[@]}" Also=echo.socket
unit port.socket '[Socket]' ListenStream=127.0.0.1:7000
unit port.service '[Service]' \
  "ExecStart=/bin/sh -c 'echo \$LISTEN_FDS \$((LISTEN_PID - \$\$\$\$)) \$(stat -Lc %%F /dev/fd/3) >/run/port; exec sleep 1000'"
systemctl daemon-reload
