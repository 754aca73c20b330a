
# until_ok COMMAND waits until the command succeeds. Tests look for "NEVER: " in the output.
until_ok() {
  local began=$SECONDS
  until eval "$1" >/dev/null 2>&1; do
    ((SECONDS - began < 120)) || { echo "NEVER: $1"; return 1; }
    ((SECONDS - began < 2)) && sleep 0.05 || sleep 0.25
  done
}

# always_ok COMMAND checks that it succeeds five times, over at least a second. First wait for a
# sign that the system has acted.
always_ok() {
  local pause
  for pause in 0 0.25 0.25 0.25 0.25; do
    sleep $pause
    eval "$1" >/dev/null 2>&1 || { echo "NEVER: always $1"; return 1; }
  done
}
