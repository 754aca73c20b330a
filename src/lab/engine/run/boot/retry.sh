# Repeats a command until it succeeds. After five minutes, exits with its error. It names the command
# first, so that the output of a step that is killed ends with what it was waiting for.
retry() {
  local deadline=$((SECONDS + 300)) pause_ms=20
  echo "waiting for: $*" >&2
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || { "$@" >/dev/null || exit; return; }
    # The pause grows, so that polling doesn't slow down a busy machine further.
    sleep "${pause_ms}e-3"
    pause_ms=$((pause_ms < 500 ? pause_ms + pause_ms / 8 : pause_ms))
  done
}
