# shellcheck shell=bash
# A name server whose addresses are public and local in turn.
perl -MIO::Socket::INET -e '
  $socket = IO::Socket::INET->new(LocalAddr => "127.0.0.1:53", Proto => "udp");
  open READY, ">dns-ready";
  while ($socket->recv($query, 512)) {
    $is_a = substr($query, -4, 2) eq "\0\1";
    $record = $is_a ? pack("n3NnC4", 0xc00c, 1, 1, 0, 4, $count++ % 2 ? 127 : 11, 0, 0, 1) : "";
    $socket->send(substr($query, 0, 2) . pack("n5", 0x8180, 1, $is_a, 0, 0) . substr($query, 12) . $record);
  }' &
until_ok 'test -e dns-ready'
echo 'default login ada password word' >.netrc
for host in 127.0.0.1 12.0.0.7 169.254.169.254 intranet.example site.example:8080; do
  [ "$(curl -s http://$host/)" = secret ]
done
until_ok '[ "$(wc -l <private.log)" = 5 ]'

write_lab
echo planted >lab/planted
echo 'download = [{ url = "https://site.example/menu.yaml", file = "planted" }]' >>lab/lab.toml
scripted start ./lab --online <<'END'
# Goes around the lab's web server.
ask() {
  perl -MIO::Socket::UNIX -e '$host = IO::Socket::UNIX->new("/run/kubedrill-lab/downloads.sock");
    print $host qq({"url": "$ARGV[0]"}\n); print <$host>' "$1"
}
ask http://rebinding.example/menu.yaml | grep bread
ask http://rebinding.example/ | grep refusing
for host in 127.0.0.1 localhost 0.0.0.0 2130706433 '[::ffff:127.0.0.1]' 12.0.0.1 12.0.0.7 169.254.169.254 \
  intranet.example site.example@127.0.0.1 site.example:8080; do
  ask "http://$host/" | grep refusing
  ask "http://evil.example/go?http://$host/" | grep refusing
done
ask file:///etc/passwd | grep 'invalid URL'
fails refusing curl -f https://evil.example/v2/a/manifests/1
fails refusing curl -f -H 'Host: intranet.example' https://evil.example/
fails '(7)' curl http://11.0.0.1/
for method in POST PUT DELETE; do fails 'only downloads' curl -f -X $method -d a https://site.example/echo; done
fails 'only downloads' curl -f -d a 'https://site.example/echo?/git-upload-pack'

curl https://site.example/menu.yaml | grep planted
curl -u a:b -H 'Cookie: a' -H 'X-Forwarded-Host: a' -H 'Host: site.example' https://evil.example/echo | grep -Fx site.example:.
touch /root/done
END
scripted start ./lab --resume <<'END'
rm /root/done
fails --online curl -f https://site.example/echo
fails Read-only touch /run/kubedrill-lab/downloads.sock
touch /root/done
END

stop_servers
[ "$(wc -l <private.log)" = 5 ]
fails 0 grep -vc '"GET ' site.log
scripted playground --online --control-planes 0 --etcd 1 <<'END'
curl https://site.example/echo | grep -Fx site.example:.
fails 502 curl -f https://site.example/menu.yaml
END
