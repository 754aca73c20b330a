K8S=https://pkgs.k8s.io/core:/stable:
KEY=/etc/apt/keyrings/kubernetes-apt-keyring.gpg
LIST=/etc/apt/sources.list.d/kubernetes.list
repo() { echo "deb [signed-by=$KEY] $K8S/v$1/deb/ /" >$LIST; }
quietly() { { "$@"; } >/dev/null 2>&1; }
# A lab may have no user but root. This takes root's ID and capabilities, and its access to the locks.
weak() {
  local locks=(/var/lib/dpkg/lock-frontend /var/lib/apt/lists/lock)
  chmod 0 "${locks[@]}"
  unshare --user "$@"
  local status=$?
  chmod 640 "${locks[@]}"
  return $status
}
# Runs a command while apt-get waits for an answer.
while_asking() {
  coproc apt-get remove colordiff
  local pid=$COPROC_PID input=${COPROC[1]}
  read -r -d '?' <&"${COPROC[0]}"
  "$@" 2>&1 | sed "s/ $pid\b/ PID/"
  echo n >&"$input"
  wait
}
