#!/bin/sh
# Runs the editor of this name, unless nobody can type: then it would hang, or fail obscurely.
name=${0##*/}
program=/usr/bin/$name
case $name in editor | vi | view | vim)
  # These are links that the host's owner may have pointed elsewhere, and some distributions lack them.
  for program in /usr/bin/vim.basic /usr/bin/vim "$program"; do [ ! -e "$program" ] || break; done
  [ "$name" != view ] || set -- -R "$@"
esac
if [ -t 0 ] || [ -t 1 ] || (: </dev/tty) 2>/dev/null; then exec "$program" "$@"; fi
for word; do
  case $name:$word in
    *:--version | *:--help | emacs:*-batch | vi*:-[ceEsS]* | vi*:+[!0-9/]*) exec "$program" "$@" ;;
  esac
done
echo "$name: error: an editor needs a terminal, and a script has none." \
  "Use sed -i, cat >FILE <<EOF, kubectl patch or kubectl apply instead." >&2
exit 1
