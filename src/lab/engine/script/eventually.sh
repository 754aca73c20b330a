() {
  if [ $# != 1 ]; then echo "usage: eventually 'COMMAND'" >&2; return 2; fi
  # The command sees these variables, hence their prefix.
  local _ev_deadline=$((SECONDS + 120)) _ev_pause_ms=100 _ev_status=0 _ev_dir
  _ev_dir=$(mktemp -d) || return
  until eval "$1" </dev/null >"$_ev_dir/out" 2>"$_ev_dir/err"; do
    if [ $SECONDS -ge $_ev_deadline ]; then
      echo "eventually: still failing after 120 s: $1" >>"$_ev_dir/err"
      _ev_status=1
      break
    fi
    sleep "${_ev_pause_ms}e-3"
    _ev_pause_ms=$((_ev_pause_ms < 800 ? _ev_pause_ms * 5 / 4 : 1000))
  done
  cat "$_ev_dir/out"
  cat "$_ev_dir/err" >&2
  rm -rf "$_ev_dir"
  return $_ev_status
}
