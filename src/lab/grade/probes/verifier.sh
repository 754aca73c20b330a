# Runs the script on standard input for at most $1 seconds, and prints its last line with words in it.
# The output goes to a file, because a background process could keep a pipe open.
dir=$(mktemp -d) && cat >"$dir/verify.sh" && cd ~ || exit 125
SECONDS=0
timeout --kill-after=2 "$1" bash "$dir/verify.sh" </dev/null >"$dir/output" 2>&1
status=$?
if [ $status != 0 ] && [ $SECONDS -ge "$1" ]; then
  echo "it was still running after $1 s"
else
  tail -n 50 "$dir/output" | sed "s/\x1b\[[0-9;]*m//g; s|$dir/||" | grep -a '[[:alnum:]]' | tail -n 1
fi
rm -rf "$dir"
exit $status
