# The exam's prompt, and the record of your commands for its report.

_exam_minutes() {
  local deadline now
  read -r deadline </run/kubedrill-lab/deadline
  printf -v now '%(%s)T' -1
  echo $(((deadline - now + 58) / 60))
}
PS1="[${_exam_host:+$_exam_host, }"'$(_exam_minutes) min] \u@\h:\w\$ '
complete -W all task
complete -W '' flag finish

if [ -n "$_exam_host" ]; then
  _exam_record() {
    local entry
    entry=$(HISTTIMEFORMAT='' builtin history 1)
    printf '%s %s %s\0' "${EPOCHREALTIME:-$(date +%s.%N)}" "$USER" "$entry" >>"$_exam_log"
  }
  PS0='$(_exam_record 2>/dev/null)'
else
  command_not_found_handle() {
    echo "bash: $1: command not found" >&2
    case $1 in
    k | kubectl | kubeadm | helm | etcdctl | crictl)
      echo "base has no cluster: \`task\` shows each task's host, and \`ssh HOST\` logs in." >&2
      ;;
    esac
    return 127
  }
fi
