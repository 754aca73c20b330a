# shellcheck shell=bash
# Sets up a small internet in new mount, network and PID namespaces: a site with files, charts and
# Git, and Docker Hub. The arguments are kubedrill, and the directory of Debian's programs.
set -eE
trap 'echo "failed: $BASH_COMMAND" >&2; tail -n 5 ./*.log >&2' ERR
debian=$2
unset {all,http,https,no}_proxy {ALL,HTTP,HTTPS,NO}_PROXY
export KUBEDRILL_HOME=$PWD/state XDG_CACHE_HOME=$PWD/cache SSL_CERT_FILE=$PWD/ca.crt HOME=$PWD
PATH=${1%/*}:$debian/../helm4:$PATH

# 11.0.0.0/24 counts as public, since no interface has such an address. 12.0.0.0/24 is the host's network.
ip link set lo up
ip route add local 11.0.0.0/24 dev lo
for address in 12.0.0.1/24 192.168.7.1/32 169.254.169.254/32; do ip address add $address dev lo; done
printf '%s\n' '127.0.0.1 localhost' '11.0.0.1 site.example evil.example' '11.0.0.2 registry-1.docker.io' \
  '192.168.7.1 intranet.example' >hosts
echo 'nameserver 127.0.0.1' >resolv.conf
for file in hosts resolv.conf; do mount --bind $file /etc/$file; done

certify() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" -out "$1.crt" -subj "/CN=$1" "${@:2}" 2>/dev/null; }
certify ca
certify site -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE \
  -addext subjectAltName=DNS:site.example,DNS:evil.example,DNS:intranet.example,DNS:registry-1.docker.io

mkdir www
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: menu}, data: {dish: bread}}' >www/menu.yaml
cat >nginx.conf <<END
user root; daemon off; pid nginx.pid; events {}
http {
  $(printf '%s_temp_path temp; ' client_body proxy fastcgi uwsgi scgi)
  ssl_certificate site.crt; ssl_certificate_key site.key;
  server {
    listen 11.0.0.1:443 ssl; listen 11.0.0.1:80; root www; access_log site.log;
    location = /moved { return 302 /menu.yaml; }
    location = /go { return 302 \$args; }
    location = /echo { return 200 "\$host:\$http_authorization\$http_cookie\$http_x_forwarded_host."; }
    location /v2/ { add_header WWW-Authenticate 'Bearer realm="http://127.0.0.1/"' always; return 401; }
    location /repo/ {
      fastcgi_pass unix:$PWD/git.sock;
      fastcgi_param SCRIPT_FILENAME $(git --exec-path)/git-http-backend;
      fastcgi_param GIT_PROJECT_ROOT $PWD; fastcgi_param GIT_HTTP_EXPORT_ALL 1; fastcgi_param PATH_INFO \$uri;
      fastcgi_param REQUEST_METHOD \$request_method; fastcgi_param QUERY_STRING \$args;
      fastcgi_param CONTENT_TYPE \$content_type; fastcgi_param CONTENT_LENGTH \$content_length;
    }
  }
  # What no lab may reach.
  server { listen 80; listen 8080; listen 192.168.7.1:443 ssl; access_log private.log; return 200 secret; }
}
END
echo "{version: 0.1, storage: inmemory, http: {addr: '11.0.0.2:443', tls: {certificate: site.crt, key: site.key}}}" >registry.yaml
"$debian/nginx" -p "$PWD" -c nginx.conf -e nginx.log &
servers=($!)
"$debian/docker-registry" serve registry.yaml &>registry.log &
servers+=($!)
until_ok ': </dev/tcp/11.0.0.1/443 && : </dev/tcp/11.0.0.2/443'

stop_servers() {
  kill "${servers[@]}"
  wait "${servers[@]}" || true
}

# Pushes Debian's Redis to Docker Hub as $1, with a zstd layer.
publish_redis() {
  install -Dt image/bin "$debian"/root/usr/bin/redis-{server,cli}
  for library in $(LD_LIBRARY_PATH=$debian/root/usr/lib/$(uname -m)-linux-gnu ldd image/bin/* | grep -oP '\s\K/\S*'); do
    install -D "$library" "image/${library#"$debian/root"}"
  done
  tar -cf layer.tar -C image .
  printf '{"os": "linux", "architecture": "%s", "config": {"Cmd": ["redis-server"]}, "rootfs": {"type": "layers", "diff_ids": ["sha256:%.64s"]}}' \
    "$(dpkg --print-architecture)" "$(sha256sum layer.tar)" >config.json
  echo '[{"Config": "config.json", "Layers": ["layer.tar"]}]' >manifest.json
  tar -cf image.tar manifest.json config.json layer.tar
  "$debian/skopeo" --insecure-policy copy -q --dest-compress-format zstd docker-archive:image.tar oci:layout
  grep -rq tar+zstd layout
  "$debian/skopeo" --insecure-policy copy -q --preserve-digests oci:layout "docker://$1"
}

# fails TEXT COMMAND...: the command must fail, and print the text.
fails() {
  local output
  if output=$("${@:2}" 2>&1) || [[ $output != *"$1"* ]]; then
    echo "expected '$1' from ${*:2}: $output" >&2
    return 1
  fi
}

# Runs kubedrill with the script on standard input, which can use `fails` and ends at an error.
scripted() { { declare -f fails; echo 'set -ex'; cat; } | kubedrill "$@"; }

# Writes the lab ./lab, which is solved by creating /root/done.
write_lab() {
  mkdir lab
  printf '%s\n' 'lab = { id = "lab", title = "A lab" }' 'cluster = { workers = 0, system_addons = false }' \
    'task = [{ id = "it", text = "Do it.", check = [{ file = "/root/done" }] }]' >lab/lab.toml
}
