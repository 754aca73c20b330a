#!/bin/sh
# Runs the editor of this name, unless nobody can type: then it would hang, or fail obscurely.
name=${0##*/}
if [ -t 0 ] || [ -t 1 ] || (: </dev/tty) 2>/dev/null; then exec "/usr/bin/$name" "$@"; fi
for word; do
  case $name:$word in
    *:--version | *:--help | emacs:*-batch | vi*:-[ceEsS]* | vi*:+[!0-9/]*) exec "/usr/bin/$name" "$@" ;;
  esac
done
echo "$name: error: an editor needs a terminal, and a script has none." \
  "Use sed -i, cat >FILE <<EOF, kubectl patch or kubectl apply instead." >&2
exit 1
