#!/bin/sh
# apk, apt and apt-get. There is no repository, so they install only what kubedrill or the host has.
me=${0##*/}
refuse() { echo "$me: $1: not available in kubedrill's built-in @NAME@ image" >&2; exit 127; }
own() { for name; do ln -sf @PROGRAM@ "/usr/local/bin/$name" || exit; done; }
from_host() {
  for name; do
    for dir in /usr/bin /usr/sbin /usr/.bin /usr/.sbin; do
      [ -f "$dir/$name" ] || continue
      case $dir in /usr/.*) ln -sf "$dir/$name" /usr/local/bin/ || exit ;; esac
      continue 2
    done
    refuse "$package"
  done
}
verb=
for package; do
  case $me:$verb:$package in
    *:*:-y | *:*:-q | *:*:-qq | *:*:-qy | *:*:-yq | *:*:-qqy | *:*:-yqq | *:*:--yes | *:*:--quiet) ;;
    apt*:*:--no-install-recommends | apk:*:--no-cache | apk:*:--update | apk:*:-U) ;;
    *::update | apk::add | apt*::install)
      verb=$package
      [ "$(id -u)" = 0 ] || { echo "$me: Permission denied" >&2; exit 1; } ;;
    *::* | *:update:* | *:*:-*) refuse "$package" ;;
    *)
      case $package in
        curl | wget) own "$package" ;;
        dnsutils | bind9-dnsutils | bind-tools) own dig host nslookup ;;
        iputils | iputils-ping) own ping ;;
        netcat-openbsd) own nc ;;
        iproute2) own ip ss ;;
        net-tools) from_host ifconfig netstat route ;;
        procps) from_host ps ;;
        bash) [ -e /usr/bin/bash ] || ln -sf /usr/local/lib/shell /usr/bin/bash || exit ;;
        git | jq | less | nano | openssl | perl | python3 | socat | strace | tcpdump | vim) from_host "$package" ;;
        *) refuse "$package" ;;
      esac
      echo "$package is installed." ;;
  esac
done
[ -n "$verb" ] || refuse "a command other than installing or updating"
