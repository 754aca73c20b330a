website
echo 'text/html html' >types
for module in mpm_event authz_core alias autoindex dir mime proxy proxy_http ssl; do
  echo "LoadModule ${module}_module $MODULES/mod_$module.so"
done >base.conf
cat >>base.conf <<END
ServerName main
PidFile httpd.pid
ErrorLog errors
TypesConfig types
User nobody
Group #65534
END
cat >httpd.conf <<'END'
Include base.conf
Listen 127.0.0.1:${PORT1}
Listen 127.0.0.1:${PORT2}
Listen 127.0.0.1:${PORT3}
DocumentRoot "www"
AddType text/plain .txt
<IfModule log_config_module>
  LogFormat "%h %l %u %t \"%r\" %>s %b \"%{User-Agent}i\"" own
</IfModule>
<IfModule mod_absent.c>
  Nonsense
</IfModule>
<Directory ${PWD}/www>
  Require all granted
</Directory>
<Directory />
  Require all denied
</Directory>
<Directory ${PWD}/www/dir>
  Options +Indexes
</Directory>
<Files ".ht*">
  Require all denied
</Files>
<VirtualHost *:${PORT1}>
  CustomLog access own
  Alias /alias ${PWD}/www/dir
  Alias /out ${PWD}/outside
  Redirect permanent /old https://new/path
  ProxyPass /pass/ http://127.0.0.1:${PORT2}/
  ProxyPassReverse /pass/ http://127.0.0.1:${PORT2}/
  <Location /pass/a.txt>
    Require all denied
  </Location>
</VirtualHost>
<VirtualHost *:${PORT1}>
  ServerAlias *.other
  DirectoryIndex none a.txt
  ErrorDocument 404 /index.html
  ErrorDocument 503 "try later"
  ProxyPass /down http://127.0.0.1:1
</VirtualHost>
<VirtualHost *:${PORT3}>
  ServerName a
  SSLEngine on
  SSLProtocol all -TLSv1.2
  SSLCertificateFile a.crt
  SSLCertificateKeyFile a.key
</VirtualHost>
END
apache() { httpd -d "$PWD" -f httpd.conf "$@"; }
check() { printf 'Include base.conf\n%s\n' "$1" >test.conf; apache -f test.conf -t; }
ask <<'END'
apache -t
apache -f none -t
check 'Listen 99999'
check 'DocumentRoot none'
check '<Directory />'
check '</Directory>'
check 'SSLProtocol TLSv9'
check 'SSLCertificateFile none'
apache -DFOREGROUND & await '[ -s httpd.pid ]'
get / 'User-Agent: a "b"'
method=HEAD get /a.txt
get /a.txt 'Range: bytes=-3'
get /alias/b%20c.bin
get /missing
get '/dir?a'
get /dir/
get /empty/
get /../outside
brief /locked
brief /.htpasswd
brief /out
brief '/old/a?b'
brief /older
brief /pass/
brief /pass/dir
brief /pass/a.txt
host=an.other brief /
host=an.other brief /missing
host=an.other brief /down
https a
https a --tls-max 1.2
apache -k stop; wait $!
sort -k6 access
grep -E 'AH01630|AH01276|AH00957|AH00491' errors
END
