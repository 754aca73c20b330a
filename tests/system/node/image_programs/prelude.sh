# Functions for the other scripts. PORT1 to PORT3 are free, and a name server listens on port DNS.
umask 022
export TZ=UTC LC_ALL=C
unset http_proxy https_proxy HTTPS_PROXY all_proxy ALL_PROXY COLUMNS NGINX_VERSION REDIS_VERSION
trap 'kill $(jobs -p) $(cat ./*.pid) 2>/dev/null; wait' EXIT
IP=127.0.0.1

# Runs each line of its input as a question.
ask() {
  local question
  while read -r question; do
    printf '\1%s\n' "$question"
    eval "$question" 2>&1 </dev/null || echo "status $?"
  done
}

await() {
  local deadline=$((SECONDS + 120))
  until eval "$1" &>/dev/null; do
    [ $SECONDS -lt $deadline ] || { echo "timed out: $1"; exit 1; }
    sleep 0.02
  done
}
listens() { : <>"/dev/tcp/$IP/$1"; }

# Sends bytes to $port, in one write so that an early answer doesn't reset the connection.
raw() {
  printf %b "$1" >request
  { cat request >&3; cat <&3; } 3<>"/dev/tcp/$IP/${port:-$PORT1}"
}
# get PATH [HEADER [BODY]], with $method and $host.
get() { raw "${method:-GET} $1 HTTP/1.1\r\nHost: ${host:-web}\r\nConnection: close\r\n${2:+$2\r\n}\r\n$3"; }
# Like get, but prints only the status, the location and a plain body.
brief() { get "$@" | sed '2,/^\r$/{/^Location/!d}; /^</d'; }
# https NAME [OPTION...] verifies the certificate NAME.crt.
https() { curl -qs --cacert "$1.crt" --resolve "$1:$PORT3:$IP" "${@:2}" "https://$1:$PORT3/"; }

website() {
  mkdir -p www/dir/sub www/empty
  echo home >www/index.html
  echo 0123456789 | tee www/a.txt www/locked "www/dir/b c.bin" >outside
  chmod 0 www/locked
  find www -exec touch -d @1700000000 {} +
}

ngx() { nginx -p "$PWD/" -c nginx.conf -e /dev/null "$@"; }
nginx_conf() {
  printf '%s\n' "pid nginx.pid; error_log errors; events {}" \
    "http { access_log off; $(printf '%s_temp_path temp; ' client_body proxy fastcgi uwsgi scgi)" \
    "$1" "}" >nginx.conf
}
