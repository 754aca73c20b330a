website
nginx_conf 'include site*.conf;'
sed "s/@1/$IP:$PORT1/; s/@2/$IP:$PORT2/; s/@3/$IP:$PORT3/" >site.conf <<'END'
types { text/html html; text/plain txt; }
default_type application/octet-stream;
root www;
log_format short '$request_method $uri $status ' '$body_bytes_sent "$http_x_a"';
upstream pair { server 127.0.0.1:1; server @2; }
server { listen @1; server_name *.example.com; return 200 leading; }
server { listen @1; server_name www.*; return 200 trailing; }
server { listen @1; server_name ~^n\d+$ exact.example.com; return 200 "$host"; }
server {
  listen @1 default_server;
  server_name main;
  access_log access;
  error_page 502 /a.txt;
  location /m { return 200 short; }
  location /m/long { return 200 long; location ~ inner { return 200 nested; } }
  location = /m/exact.png { return 200 exact; }
  location ^~ /m/stop { return 200 stop; }
  location ~* ^/m/(.*)\.png$ { return 200 "regex $1"; }
  location /vars { set $x "a\tb"; return 200 '${x}c $uri $args $arg_b $request_uri $scheme $cookie_k $server_name\n'; }
  location /headers { add_header X-A 1; add_header X-B $status always; try_files /none =404; }
  location /healthz { access_log custom short; add_header X-A 1; default_type text/plain; return 200 'ok\n'; }
  location /204 { return 204; }
  location /301 { return 301 https://$host$request_uri; }
  location /302 { return 302 /there; }
  location /401 { return 401; }
  location /444 { return 444; }
  location /503 { server_tokens off; return 503; }
  location /alias/ { alias www/dir/; autoindex on; }
  location /spa { try_files $uri $uri/ /index.html; }
  location /named { try_files $uri @back; }
  location @back { proxy_pass http://@2; }
  location /cycle { try_files $uri /cycle; }
  location /page { error_page 404 =200 /index.html; }
  location /old { rewrite ^/old/(.*) /vars/$1?b=new last; }
  location /moved { rewrite ^ /new permanent; }
  location /denied { allow 10.0.0.0/8; deny all; }
  location /allowed { allow 127.0.0.0/8; deny all; alias www/a.txt; }
  location /internal { internal; return 200; }
  location /small { client_max_body_size 2; }
  location /pass { proxy_pass http://@2; }
  location /strip/ {
    proxy_pass http://@2/;
    proxy_http_version 1.1;
    proxy_set_header X-A $proxy_add_x_forwarded_for;
  }
  location /break { rewrite ^/break(.*) $1 break; proxy_pass http://@2; proxy_set_header Host $host; }
  location /pair { proxy_pass http://pair; }
  location /down { proxy_pass http://127.0.0.1:1; }
}
server {
  listen @2;
  location / { return 200 '$request, $http_host, $http_x_a, $content_length'; }
  location /dir {}
}
ssl_protocols TLSv1.2 TLSv1.3;
server { listen @3 ssl; server_name a; ssl_certificate a.crt; ssl_certificate_key a.key; return 200 "a $ssl_protocol"; }
server { listen @3 ssl; server_name b; ssl_certificate b.crt; ssl_certificate_key b.key; return 200 "b $scheme"; }
END
ask <<'END'
ngx
get /
method=HEAD get /a.txt
get /dir/b%20c.bin
get /a.txt 'Range: bytes=2-4'
get /a.txt 'If-None-Match: "6553f100-b"'
get /missing 'User-Agent: a "b"'
get '/dir?x=1'
brief /empty/
brief /nowhere/
brief /locked
brief /a.txt/b
brief //dir/./../a.txt
brief /../outside
brief /%2e%2e/outside
brief /a%00
method=POST get /a.txt
method=DELETE brief /
raw 'nonsense\r\n\r\n'
raw 'GET / HTTP/1.1\r\n\r\n'
raw 'GET /m HTTP/1.1\r\nHost: a\r\n\r\nGET /m HTTP/1.0\r\n\r\n'
host=www.example.com brief /
host=www.other brief /
host=EXACT.example.com:80 brief /
host=n12 brief /
brief /m/longer
brief /m/long/inner.png
brief /m/long/a.PNG
brief /m/exact.png
brief /m/stop.png
brief '/vars/%41?a=1&b=2' 'Cookie: j=1; k=2'
get /headers
get /healthz
get /204
get '/301?a'
get /302
get /401
get /444
get /503
get /alias/
brief /alias/b%20c.bin
brief /spa/route
brief '/named?a'
brief /cycle
get /page
brief '/old/x?a=1'
brief '/moved?a=1'
brief /denied
brief /allowed
brief /internal
method=POST brief /small 'Content-Length: 3' abc
get '/pass/%41?b' 'X-A: 1'
method=PUT brief /pass 'Transfer-Encoding: chunked' '2\r\nab\r\n1\r\nc\r\n0\r\n\r\n'
brief '/strip/a%20b?c' 'X-Forwarded-For: 10.0.0.1'
brief /strip
brief /strip/dir
get /strip/dir/b%20c.bin
brief '/break/x?y'
brief /pair
get /down
https a
https b
https a --tls-max 1.2
port=$PORT3 get /
cat access custom
cat errors
echo 'oops;' >site2.conf; ngx -s reload
kill -HUP $(<nginx.pid); await 'grep oops errors'; brief /
rm site2.conf; sed -i "s/TLSv1.2 //; s/listen $IP:$PORT2/listen $IP:$PORT1/" site.conf; ngx -s reload
await '! listens $PORT2'; https a --tls-max 1.2
https a
ngx -s quit; await '[ ! -e nginx.pid ]'; ngx -s stop
END
