website
nginx_conf "server {
  listen $IP:$PORT1;
  root www;
  autoindex on;
  location /echo { return 200 '\$request, \$http_host, \$http_user_agent, \$content_type, \$content_length'; }
  location /moved { return 302 /a.txt; }
  location /loop { return 302 /loop; }
  location /close { return 444; }
}"
ngx
busybox httpd -f -p "$IP:$PORT2" -h www &
await "listens $PORT2"
wget() { busybox wget "$@"; }
nslookup() { busybox nslookup "$@" "$IP:$DNS"; }
ask <<'END'
wget -O- $IP:$PORT1
wget $IP:$PORT1 && cat index.html
wget $IP:$PORT1
wget -P www/empty http://$IP:$PORT1/moved && cat www/empty/moved
wget -qO both $IP:$PORT1 $IP:$PORT1/a.txt && cat both
wget -qO- $IP:$PORT1/dir/sub/
wget -S --spider $IP:$PORT1
wget -SO- $IP:$PORT1/missing
wget $IP:$PORT1/echo -q -O -
wget -qO- --header 'Host: web' -U me --post-data=a=1 $IP:$PORT1/echo?b
wget -q $IP:$PORT1/loop
wget -q $IP:$PORT1/close
wget $IP:1
wget a..b:80
wget gopher://a
port=$PORT2 brief /
port=$PORT2 brief /missing
port=$PORT2 brief /dir | head -2
busybox httpd -f -p $IP:$PORT2
busybox httpd -f -h missing
printf 'GET /a.txt HTTP/1.0\r\n\r\n' | busybox nc $IP $PORT2 | tail -1
busybox nc a..b 80
nslookup web.test
nslookup -type=a web.example
nslookup none.test
nslookup 10.96.0.1
nslookup -type=SRV _http._tcp.web.test
busybox nonsense
stress --vm 1 --vm-bytes 1M --vm-hang 0 -t 1 | sed 's/in [0-9]*s/in Ns/'
END
