#!/bin/bash
# start-step STEP: runs the scripts that Killercoda runs when that step opens, and waits for them.

# run BACKGROUND FOREGROUND. Either may be empty. They run side by side, because one usually waits
# for the other. Only the background script can fail: the other stands for typed commands.
run() {
  local log=/var/log/killercoda/$step.log foreground
  mkdir -p /var/log/killercoda && cd ~ || exit
  bash "${2:-/dev/null}" </dev/null &
  foreground=$!
  bash "${1:-/dev/null}" </dev/null >>"$log" 2>&1 || {
    echo "$1 ended with exit status $?. The end of $log:"
    tail -n 20 "$log"
    kill $foreground 2>/dev/null
    exit 1
  }
  wait $foreground || true
}

step=$1
case $step in
@CASES@  *) echo "start-step: the step '$step' has no scripts" >&2; exit 2 ;;
esac
