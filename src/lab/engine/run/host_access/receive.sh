# shellcheck shell=bash
set -e
fail() { echo "$1" >&2; exit 2; }
to=$1
[[ $to = /* ]] || to=$PWD/$to
if [ -d "$to" ]; then to=$to/$2; fi
if [ -d "$to" ]; then near=$to; else near=${to%/*}/; fi
[ -d "$near" ] || fail "no such directory: $near"
staging=$(mktemp -d "$near/.kubedrill-cp.XXXXXX")
trap 'rm -rf "$staging"' EXIT
tar --extract --no-same-owner --no-same-permissions --touch --directory "$staging"
[ -e "$staging/complete" ] || fail "the copy was cut short"
if [ -d "$to" ] && [ -d "$staging/data" ]; then
  cp -dRlT --remove-destination "$staging/data" "$to"
else
  mv -fT "$staging/data" "$to"
fi
