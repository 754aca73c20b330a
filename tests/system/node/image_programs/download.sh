website
nginx_conf "server {
  listen $IP:$PORT1;
  listen $IP:$PORT3 ssl;
  ssl_protocols TLSv1.3;
  ssl_certificate a.crt;
  ssl_certificate_key a.key;
  server_tokens off;
  root www;
  autoindex on;
  location /echo {
    return 200 '\$request, \$http_host, \$http_accept, \$http_authorization, \$content_type, \$content_length\n';
  }
  location /moved { return 302 /echo; }
  location /secure { return 307 https://a:$PORT3/echo; }
  location /loop { return 302 /loop; }
  location /close { return 444; }
  location /busy { return 503 'busy\n'; }
}"
ngx
# A stopped server accepts connections, but never answers.
busybox httpd -f -p "$IP:$PORT2" -h www &
await "listens $PORT2"
kill -STOP $!

mkdir clients
ln -s "${CLIENTS:-/usr/bin/curl}" clients/curl
ln -s "${CLIENTS:-/usr/bin/wget}" clients/wget
# Ours ignore these, so a row fails if they hand it over to the host's programs.
[ -z "$CLIENTS" ] || export http_proxy=$IP:1 https_proxy=$IP:1
# Leaves out times, speeds, progress bars, advice and the TLS library's version.
client() {
  "clients/$1" "${@:2}" >output 2>&1
  local status=$?
  sed -E 's/after [0-9]+ m/after N m/; s/[0-9-]{10} [0-9:]{8}/TIME/; s/\([0-9.]+ .?B.s\)/(SPEED)/
    s/(OpenSSL.[0-9.]+|TLS connect error): //; /^$|^ +0K /d; /^More details/q' output
  return $status
}
curl() { client curl -q -sS "$@"; }
wget() { client wget "$@"; }
web=$IP:$PORT1 tls=https://a:$PORT3 pin="--resolve a:$PORT3:$IP"
ask <<'END'
curl $web $web/a.txt
curl $web/dir/sub/
curl -I $web/a.txt
curl -i $web/busy
curl -D - -o /dev/null $web/busy
curl -v -H 'X-A: b' -H 'Host: web' $web/busy | grep '^[<>]'
curl -H 'Host: web' -H Accept: -u a:b "$web/echo?to=http://a#b"
curl a:b@$web/echo
curl -d a=1 -d @www/a.txt $web/echo
curl -X PUT --data-binary @www/a.txt -H 'Content-Type: a/b' $web/echo
curl --json '{}' $web/echo
curl -L -d a -w '%{num_redirects} %{url_effective}\n' $web/moved
curl -Lk -d a -u a:b $pin $web/secure
curl -L --max-redirs 2 $web/loop
curl -o /dev/null -w '%{http_code} %{redirect_url} %{content_type} %{remote_ip}' $web/moved
curl -O --output-dir x/y --create-dirs -w '%{size_download}\n' $web/a.txt && cat x/y/a.txt
curl -fo saved $web/missing; ls saved
curl -o no/such $web
curl --fail-with-body $web/busy | sort
curl -f --retry 1 $web/busy
curl $web/close
curl -w '%{http_code}' $IP:1
curl -m 0.1 $IP:$PORT2 | grep -o '(28)'
curl a..b
curl 'a b'
curl -m soon $web
curl $pin $tls
curl $pin -k $tls
curl $pin --cacert a.crt $tls
curl $pin --cacert none $tls
curl --cacert a.crt https://$IP:$PORT3
curl $pin -k --tls-max 1.2 $tls
curl $pin -k --tlsv1.3 $tls
curl -k https://$web
wget $web && cat index.html
wget -nv $web
wget -nc $web
wget -O- $web/a.txt
wget -qP x $web/moved && cat x/moved
wget -qO both $web $web/a.txt && cat both
wget -qO- --header 'Host: web' --post-data=a=1 $web/echo
wget -S --spider $web/a.txt
wget --spider $web/missing
wget $web/missing
wget -q $web/loop
wget -t 2 --waitretry 0 $web/close
wget -t 1 -T 0.1 -q $IP:$PORT2
wget $IP:1
wget -q a..b
wget -q https://$IP:$PORT3
wget -qO- --no-check-certificate https://$IP:$PORT3
END
kill -CONT $!
